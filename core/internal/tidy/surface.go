package tidy

import (
	"fmt"
	"go/ast"
	"go/doc"
	"regexp"
	"slices"
	"strings"
)

// notForUsers follows the name in the comment of a public package that is not listed.
const notForUsers = "(not meant for users)"

// Surface says which public packages the module may have. A package is public if another module
// can import it.
type Surface struct {
	Listed   []string // meant for users; see ListedIn
	Unlisted []string // not meant for users, but public; this list must not grow
	// CompileOnly are the listed packages whose Example needs no output, so go test does not run it.
	CompileOnly []string
}

var backquoted = regexp.MustCompile("`([^`]+)`")

// ListedIn returns the packages in backquotes in the last column of the tables of a page.
func ListedIn(page string) (paths []string) {
	for line := range strings.Lines(page) {
		if !strings.HasPrefix(line, "|") {
			continue
		}
		cells := strings.Split(strings.Trim(line, "| \n"), "|")
		for _, found := range backquoted.FindAllStringSubmatch(cells[len(cells)-1], -1) {
			paths = append(paths, found[1])
		}
	}
	return paths
}

// Findings compares all packages of the module with the lists. A finding begins with a path.
func (s Surface) Findings(packages []*Package) (found []string) {
	var public []string
	for _, p := range packages {
		if !p.isPublic() {
			continue
		}
		public = append(public, p.Path)
		if problem := s.problemOf(p); problem != "" {
			found = append(found, p.Path+": "+problem)
		}
	}
	for _, path := range slices.Concat(s.Listed, s.Unlisted, s.CompileOnly) {
		if !slices.Contains(public, path) {
			found = append(found, path+": not a public package; remove it from the list")
		}
	}
	return found
}

// problemOf returns the first rule that a public package violates, or "".
func (s Surface) problemOf(p *Package) string {
	isListed, isUnlisted := slices.Contains(s.Listed, p.Path), slices.Contains(s.Unlisted, p.Path)
	examples := p.examples()
	switch {
	case isListed && isUnlisted:
		return "both listed and unlisted"
	case isUnlisted && !p.saysNotForUsers():
		return fmt.Sprintf("its comment must begin with \"Package NAME %s\"", notForUsers)
	case isUnlisted:
		return ""
	case !isListed:
		return "new public package; move it below an internal folder, or list it in " +
			"docs/plugins/embedding.md"
	case p.saysNotForUsers():
		return "listed, but its comment says " + notForUsers
	case len(examples) == 0:
		return "listed, but has no Example"
	case !slices.ContainsFunc(examples, hasOutput) && !slices.Contains(s.CompileOnly, p.Path):
		return "listed, but no Example has an Output comment, so go test runs none"
	}
	return ""
}

// isPublic reports whether another module can import the package.
func (p *Package) isPublic() bool {
	if slices.Contains(strings.Split(p.Path, "/"), "internal") {
		return false
	}
	if len(p.code()) == 0 {
		return p.hasGenerated
	}
	return slices.ContainsFunc(p.code(), func(f *File) bool { return f.Syntax.Name.Name != "main" })
}

func (p *Package) saysNotForUsers() bool {
	return slices.ContainsFunc(p.code(), func(f *File) bool {
		return strings.HasPrefix(f.Syntax.Doc.Text(), "Package "+f.Syntax.Name.Name+" "+notForUsers)
	})
}

func (p *Package) examples() []*doc.Example {
	var tests []*ast.File
	for _, f := range p.Files {
		if f.Test {
			tests = append(tests, f.Syntax)
		}
	}
	return doc.Examples(tests...)
}

func hasOutput(e *doc.Example) bool { return e.Output != "" }
