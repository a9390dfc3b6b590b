//go:build !quick

package lint_test

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/gopher-lua/parse"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/lint"
)

// misspelling is a file in which one name is wrong.
type misspelling struct {
	text        []byte
	line        int
	right, name string
}

var isName = regexp.MustCompile(`^[A-Za-z_][\w./]+$`)

// misspellings returns a text with each name and each string of one word changed in turn. The slips
// take turns: two letters are swapped, or one is left out, doubled or replaced.
func misspellings(t *testing.T, text []byte) (all []misspelling) {
	lines, scanner := bytes.SplitAfter(text, []byte("\n")), parse.NewScanner(bytes.NewReader(text), "")
	for {
		token, err := scanner.Scan(&parse.Lexer{})
		if err != nil {
			t.Fatal(err)
		}
		if token.Type == parse.EOF {
			return all
		}
		if s := token.Str; (token.Type == parse.TIdent || token.Type == parse.TString) &&
			isName.MatchString(s) {
			i := len(s) / 2
			slips := []string{
				s[:i-1] + s[i:i+1] + s[i-1:i] + s[i+1:], s[:i] + s[i+1:], s[:i+1] + s[i:],
				s[:i] + "q" + s[i+1:],
			}
			slips = slices.DeleteFunc(slips, func(slip string) bool {
				return regexp.MustCompile(`\b`+regexp.QuoteMeta(slip)+`\b`).Match(text) ||
					!isName.MatchString(slip)
			})
			name, changed := slips[len(all)%len(slips)], slices.Clone(lines)
			line, at := lines[token.Pos.Line-1], token.Pos.Column-1
			changed[token.Pos.Line-1] = slices.Concat(line[:at],
				bytes.Replace(line[at:], []byte(s), []byte(name), 1))
			all = append(all, misspelling{bytes.Join(changed, nil), token.Pos.Line, s, name})
		}
	}
}

// example is a script in the directory examples.
type example struct {
	name   string
	fields map[string]bool // the names in its lines with ---@field
}

var fieldName = regexp.MustCompile(`---@field (\w+)|(\w+)\??: `)

// eachMisspelling visits the misspellings of all files of the examples, which have no findings.
func eachMisspelling(t *testing.T, visit func(e example, m misspelling, isFound func() bool)) {
	paths, _ := filepath.Glob("../../../examples/*/*.lua")
	for _, path := range paths {
		e := example{filepath.Base(path), map[string]bool{}}
		if !strings.HasPrefix(e.name, filepath.Base(filepath.Dir(path))) ||
			strings.HasSuffix(e.name, "_test.lua") {
			continue
		}
		src, err := scripting.ReadSource(path)
		if err != nil {
			t.Fatal(err)
		}
		if findings := scripting.Check(src); findings != nil {
			t.Fatalf("%s, unchanged: %v", path, findings)
		}
		for line := range strings.Lines(string(src.Text)) {
			for _, found := range fieldName.FindAllStringSubmatch(line, -1) {
				name := found[1] + found[2]
				e.fields[name] = e.fields[name] || strings.HasPrefix(line, "---@field ")
			}
		}
		files, _ := bundle.Unbundle(src.Text)
		for i, file := range files {
			for _, m := range misspellings(t, file.Text) {
				visit(e, m, func() bool {
					changed := slices.Clone(files)
					changed[i].Text = m.text
					return scripting.Check(scripting.Source{Name: e.name, Text: bundle.Bundle(changed)}) != nil
				})
			}
		}
	}
}

// TestCheckFindsMisspelledNames counts by the role of a name. A name that the author chooses has no
// right spelling where it is chosen, and data may come from clients. Of all other names, which the
// interpreter or a declaration defines, check must find 95 % in each role.
func TestCheckFindsMisspelledNames(t *testing.T) {
	tried, found := map[string]int{}, map[string]int{}
	eachMisspelling(t, func(e example, m misspelling, isFound func() bool) {
		role := lint.RoleOf(m.text, m.name)
		if role == "" {
			return
		}
		if e.name == "checkout.lua" && !strings.Contains(role, ":") {
			role = "workflow: " + role // an answer gets there only through the journal
		}
		tried[role]++
		if isFound() {
			found[role]++
		} else if !strings.HasPrefix(role, "chosen") {
			t.Logf("missed %s: %s for %s in %s:%d", role, m.name, m.right, e.name, m.line)
		}
	})
	table := ""
	for _, role := range slices.Sorted(maps.Keys(tried)) {
		table += fmt.Sprintf("\n%4d of %4d  %s", found[role], tried[role], role)
		if !strings.Contains(role, ":") && 100*found[role] < 95*tried[role] {
			t.Errorf("%s: found %d of %d", role, found[role], tried[role])
		}
	}
	t.Log(table)
	if len(tried) < 15 {
		t.Errorf("got only the roles%s", table)
	}
}
