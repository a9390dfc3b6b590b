package librarytest_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/librarytest"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// of returns a library whose one function maps a string to a string.
func of(f func(s []byte) string) core.Library {
	call := func(dst, args []byte) ([]byte, error) {
		r := value.NewReader(args)
		r.Array()
		if t, _ := r.Next(); t.Kind == value.String {
			return value.AppendString(dst, f(t.Bytes)), nil
		}
		return nil, errors.New("want a string")
	}
	return with(core.LibraryFunction{Call: call})
}

func with(f core.LibraryFunction) core.Library {
	f.Price = func(args []byte) int64 { return 50 + int64(len(args))/4 }
	return core.Library{
		Functions: map[string]core.LibraryFunction{"f": f},
		Examples:  []core.LibraryExample{{Function: "f", Arguments: []any{"a b c d e"}}},
	}
}

var upper = of(func(s []byte) string { return strings.ToUpper(string(s)) })

func Example() {
	subject := librarytest.Subject{Library: of(func(s []byte) string { return string(s[:1]) })}
	for _, c := range librarytest.Checks() {
		if c.Name == "AnyArguments" {
			fmt.Println(strings.Contains(subject.Verify(c).Error(), `f with {""}: panic`))
		}
	}
	// Output: true
}

func TestSoundLibraryPasses(t *testing.T) {
	librarytest.Run(t, librarytest.Subject{Library: upper, Hash: "4fc789a9f6c88da8"})
}

func TestBuiltInLibrariesPass(t *testing.T) {
	for _, p := range plugins.List(plugins.Library) {
		t.Run(fmt.Sprint(p.Name, p.Version), func(t *testing.T) {
			l, err := plugins.OpenLibrary(p.Name, p.Version)
			if err != nil {
				t.Fatal(err)
			}
			librarytest.Run(t, librarytest.Subject{Library: l})
		})
	}
}

var (
	counter atomic.Int64
	sink    []byte
)

// broken has libraries by the check that must fail, and by their fault.
var broken = map[string]core.Library{
	"Examples.fails": with(core.LibraryFunction{Call: func(_, _ []byte) ([]byte, error) {
		return nil, errors.New("no")
	}}),
	"Frozen.changed":      of(func(s []byte) string { return string(s) }),
	"AnyArguments.panics": of(func(s []byte) string { return string(s[len(s)-1]) }),
	"AnyArguments.invalid": with(core.LibraryFunction{Call: func(dst, _ []byte) ([]byte, error) {
		return append(dst, "text\xa5"...), nil
	}}),
	"ReadOnly.arguments": of(func(s []byte) string { clear(s); return "" }),
	"ReadOnly.dst": with(core.LibraryFunction{Call: func(_, _ []byte) ([]byte, error) {
		return value.AppendNil(nil), nil
	}}),
	"Repeatable.map": of(func(s []byte) (all string) {
		words := map[string]bool{}
		for word := range strings.FieldsSeq(string(s)) {
			words[word] = true
		}
		for word := range words {
			all += word
		}
		return all
	}),
	"Repeatable.counter": of(func([]byte) string { return fmt.Sprint(counter.Add(1)) }),
	"Parallel.counter":   of(func([]byte) string { return fmt.Sprint(counter.Add(1)) }),
	"Elsewhere.clock":    of(func([]byte) string { return fmt.Sprint(time.Now().UTC().Year()) }),
	"Elsewhere.zone":     of(func([]byte) string { return time.Unix(0, 0).Format(time.Kitchen) }),
	"Elsewhere.TZ":       of(func([]byte) string { return os.Getenv("TZ") }),
	"Price.quadratic": of(func(s []byte) string {
		for i := range s {
			sha256.Sum256(s[i:])
		}
		return ""
	}),
	"Price.memory": of(func([]byte) string { sink = make([]byte, 128<<10); return "" }),
}

func TestBrokenLibrariesFail(t *testing.T) {
	for name, l := range broken {
		t.Run(name, func(t *testing.T) {
			s := librarytest.Subject{Library: l, Hash: "4fc789a9f6c88da8"}
			if os.Getenv("LIBRARYTEST_REPORT") != "" {
				librarytest.Run(t, s)
				return
			}
			s.Args = []string{"-test.run=^TestBrokenLibrariesFail$/^" + name + "$"}
			checks := librarytest.Checks()
			at := slices.IndexFunc(checks, func(c librarytest.Check) bool {
				return strings.HasPrefix(name, c.Name+".")
			})
			err := s.Verify(checks[at])
			if err == nil || !strings.Contains(err.Error(), checks[at].Rule) ||
				strings.Contains(err.Error(), "second process") {
				t.Errorf("got %v, want the rule %q", err, checks[at].Rule)
			}
		})
	}
}
