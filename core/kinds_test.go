package core

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestEveryKindHasARow reads the constants from the source, so that it finds a new one.
func TestEveryKindHasARow(t *testing.T) {
	names := declaredKinds(t)
	for i, row := range kinds {
		name, isDeclared := names[i]
		if isDeclared && (row.effect == 0 || row.recipient == 0) {
			t.Errorf("%s lacks a complete row in the table kinds", name)
		}
		if !isDeclared && RequestKind(i).Valid() {
			t.Errorf("kind %d has a row, and no constant", i)
		}
	}
}

// declaredKinds returns the names of the constants of type RequestKind, by value.
func declaredKinds(t *testing.T) map[int]string {
	names := map[int]string{}
	files, _ := filepath.Glob("*.go") // the pattern is valid
	for _, file := range files {
		syntax, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(syntax) {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || !strings.HasPrefix(spec.Names[0].Name, "Request") {
				continue
			}
			var number *ast.BasicLit
			if len(spec.Values) == 1 {
				number, _ = spec.Values[0].(*ast.BasicLit)
			}
			if number == nil {
				t.Fatalf("%s has no number of its own", spec.Names[0])
			}
			value, err := strconv.Atoi(number.Value)
			if err != nil || names[value] != "" {
				t.Fatalf("%s is %s, want an unused number", spec.Names[0], number.Value)
			}
			names[value] = spec.Names[0].Name
		}
	}
	return names
}

func TestPropertiesOfKinds(t *testing.T) {
	type set = []RequestKind
	for name, property := range map[string]struct {
		has  func(RequestKind) bool
		want set
	}{
		"IsCommand":  {RequestKind.IsCommand, set{RequestCommand, RequestSession, RequestKeyed}},
		"IsReadOnly": {RequestKind.IsReadOnly, set{RequestQuery, RequestBackup, RequestLog}},
		"IsHarmless": {RequestKind.IsHarmless,
			set{RequestQuery, RequestBackup, RequestLog, RequestProbe}},
		"IsIdempotent": {RequestKind.IsIdempotent, set{RequestQuery, RequestBackup, RequestLog,
			RequestProbe, RequestResync, RequestAdmit, RequestSession, RequestKeyed}},
		"IsForReplica": {RequestKind.IsForReplica,
			set{RequestResync, RequestBackup, RequestLog, RequestAdmit}},
		"IsForCluster": {RequestKind.IsForCluster, set{RequestAccess, RequestDirectory}},
	} {
		for i := range kinds {
			if k := RequestKind(i); property.has(k) != slices.Contains(property.want, k) {
				t.Errorf("kind %d: %s is %t", k, name, property.has(k))
			}
		}
	}
}
