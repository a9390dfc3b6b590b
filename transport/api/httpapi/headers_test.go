package httpapi

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/api"
)

// headerUses returns what the source of this package passes as the name of a header, with the use
// that a page needs for it.
func headerUses(t *testing.T) map[string]headerUse {
	isHeader := regexp.MustCompile(`(?i)header(\(\))?$`)
	uses := map[string]headerUse{}
	note := func(header, name ast.Expr, use headerUse) {
		if text := types.ExprString(header); isHeader.MatchString(text) {
			if strings.HasSuffix(text, "()") { // of a response
				use = pageReads
			}
			uses[types.ExprString(name)] |= use
		}
	}
	methods := map[string]headerUse{
		"Get": pageSends, "Values": pageSends, "Set": pageReads, "Add": pageReads,
	}
	files, _ := filepath.Glob("*.go") // the pattern is valid
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.IndexExpr:
				if _, isText := n.Index.(*ast.BasicLit); !isText || types.ExprString(n.Index) != "0" {
					note(n.X, n.Index, pageSends)
				}
			case *ast.CallExpr:
				if f, ok := n.Fun.(*ast.SelectorExpr); ok && methods[f.Sel.Name] != 0 && len(n.Args) > 0 {
					note(f.X, n.Args[0], methods[f.Sel.Name])
				}
			}
			return !strings.HasSuffix(name, "_test.go")
		})
	}
	return uses
}

func TestPagesMayUseEveryHeaderOfTheAPI(t *testing.T) {
	s, err := New(Config{Origins: []string{"https://app.test"}}, Node{Log: discard()})
	if err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodOptions, "http://localhost/get", nil)
	r.Header.Set("Origin", "https://app.test")
	s.http.Handler.ServeHTTP(w, r)
	lists := map[headerUse]string{
		pageSends: w.Header().Get("Access-Control-Allow-Headers") + ", " + headersFor(ofBrowser),
		pageReads: w.Header().Get("Access-Control-Expose-Headers") + ", " + headersFor(ofBrowser),
	}
	constants := map[string][]string{"api.KeyName": {api.KeyName}, "api.TraceName": {api.TraceName}}
	for _, name := range api.OptionNames {
		constants["optionPrefix + name"] = append(constants["optionPrefix + name"], optionPrefix+name)
	}
	uses := headerUses(t)
	if uses[`"Authorization"`] != pageSends || uses[`"Raft-Index"`] != pageReads {
		t.Fatalf("the source is not understood: %v", uses)
	}
	for source, use := range uses {
		names := constants[source]
		if name, err := strconv.Unquote(source); err == nil {
			names = []string{name}
		} else if names == nil {
			t.Errorf("the header %s is neither a literal nor known to this test", source)
		}
		for needed, list := range lists {
			for _, name := range names {
				if use&needed != 0 && !slices.Contains(strings.Split(list, ", "), name) {
					t.Errorf("headers lacks %s, or its use %d", name, needed)
				}
			}
		}
	}
}
