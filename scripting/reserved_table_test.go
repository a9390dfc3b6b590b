package scripting

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/internal/takeover"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// declaredNames returns the constants of this package, of its parts and of the packages below value
// that look like the name of a reserved call.
func declaredNames(t *testing.T) (found []string) {
	own, _ := filepath.Glob("*.go") // the patterns are valid
	below, _ := filepath.Glob("value/*/*.go")
	for part := range strings.FieldsSeq("views deferred upkeep takeover current stored requests") {
		files, _ := filepath.Glob("internal/" + part + "/*.go")
		own = append(own, files...)
	}
	isName := regexp.MustCompile(`^"@[\w-]+"$`)
	for _, path := range slices.Concat(own, below) {
		if strings.HasSuffix(path, "_test.go") || strings.Contains(path, "jsonvalue") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(f) {
			if spec, ok := n.(*ast.ValueSpec); ok {
				for _, v := range spec.Values {
					if literal, ok := v.(*ast.BasicLit); ok && isName.MatchString(literal.Value) {
						found = append(found, strings.Trim(literal.Value, `"`))
					}
				}
			}
		}
	}
	return found
}

func TestEveryReservedNameHasARow(t *testing.T) {
	noCalls := []string{
		names.Expiry, names.Withdraw, takeover.BuildsName, stored.MigratedName, OtherCommands,
		"@timer", // a topic
	}
	declared := declaredNames(t)
	for _, name := range declared {
		if _, ok := reservedCalls[name]; ok == slices.Contains(noCalls, name) {
			t.Errorf("%s must be either in reservedCalls or in noCalls", name)
		}
	}
	golden, err := os.ReadFile("testdata/reserved.golden")
	if err != nil {
		t.Fatal(err)
	}
	for name := range reservedCalls {
		if !slices.Contains(declared, name) {
			t.Errorf("%s has a row, but no constant", name)
		}
		if !regexp.MustCompile(`(?m)^` + name + `( |$)`).Match(golden) {
			t.Errorf("%s has no sample in TestReservedCallsKeepTheirAnswers", name)
		}
	}
}

func TestEveryRowIsFull(t *testing.T) {
	for name, row := range reservedCalls {
		if row.subject == "" || row.command == nil && row.query == nil && name != names.Rehearse {
			t.Errorf("%s needs a subject, and a command or a query", name)
		}
		for _, part := range []reflect.Value{reflect.ValueOf(row.command), reflect.ValueOf(row.query)} {
			if part.IsNil() {
				continue
			}
			for field, v := range part.Elem().Fields() {
				if v.IsZero() {
					t.Errorf("the %s %s lacks %s", part.Elem().Type().Name(), name, field.Name)
				}
			}
		}
	}
}

// TestNewNamesHaveNoSubject covers what the golden file cannot: it has no lines for a new name.
func TestNewNamesHaveNoSubject(t *testing.T) {
	released := strings.Fields(`@batch @changes @collections @events @files @install @poll @push
		@rehearse @rollback @rows @script @timers @upgrade`)
	for name, row := range reservedCalls {
		if row.subject != noSubject && !slices.Contains(released, name) {
			t.Errorf("%s needs noSubject, or machines in Go refuse the command with another text than "+
				"in earlier releases", name)
		}
	}
}

func TestWrappersGrowByTheirFunctions(t *testing.T) {
	address := func(r growthRule) uintptr { return reflect.ValueOf(r).Pointer() }
	const traced = "@batch @follow @named @poll @route @wait"
	if got := strings.Join(calls.Wrappers(), " "); got != traced {
		t.Errorf("got %s; TestWrappedFunctionHasOneName in plugins/monitor sends only %s", got, traced)
	}
	for _, name := range calls.Wrappers() {
		if _, ok := reservedCalls[name]; !ok {
			t.Errorf("the wrapper %s has no row", name)
		}
	}
	for name, row := range reservedCalls {
		if row.command == nil {
			continue
		}
		got := address(row.command.growth) == address(byFunctions)
		if want := slices.Contains(calls.Wrappers(), name); got != want {
			t.Errorf("%s: grows by its functions: %t, is a wrapper: %t", name, got, want)
		}
	}
}

// FuzzUnwrap checks that package calls reads the name that the machine runs.
func FuzzUnwrap(f *testing.F) {
	f.Add([]byte("\xdc\x00\x01\xda\x00\x03put"))
	f.Add([]byte("\x92\xa5@wait\xa5\x91\xa3put"))
	f.Add([]byte("\x93\xa6@batch\xc2\x92\x02\xa5\x91\xa3put"))
	f.Add([]byte("\x90\xa3put"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if c, _ := script.OpenCall(data); !bytes.Equal(calls.Name(data), c.Name) {
			t.Errorf("got the name %q, want %q", calls.Name(data), c.Name)
		}
		for _, isQuery := range []bool{false, true} {
			for function := range calls.Functions(data, isQuery) {
				if !bytes.Contains(data, function.Call) || !bytes.Contains(function.Call, function.Name) {
					t.Errorf("got %q in %q", function.Name, function.Call)
				}
			}
		}
	})
}
