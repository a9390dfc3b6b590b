package tidy

import (
	"fmt"
	"go/ast"
	"maps"
	"slices"
	"strings"
)

// Names are exported names, each as PATH.NAME or PATH.TYPE.MEMBER.
type Names map[string]bool

// ExportedBy returns the exported names of the packages that have one of the paths. The names
// include the fields and methods of exported types.
func ExportedBy(packages []*Package, paths []string) Names {
	names := Names{}
	for _, p := range packages {
		if !slices.Contains(paths, p.Path) {
			continue
		}
		for _, f := range p.code() {
			for _, name := range declaredIn(f.Syntax) {
				isHidden := func(part string) bool { return !ast.IsExported(part) }
				if !slices.ContainsFunc(strings.Split(name, "."), isHidden) {
					names[p.Path+"."+name] = true
				}
			}
		}
	}
	return names
}

// declaredIn returns what a file declares at its top level, as NAME or TYPE.MEMBER.
func declaredIn(file *ast.File) (names []string) {
	for _, declaration := range file.Decls {
		switch d := declaration.(type) {
		case *ast.FuncDecl:
			if d.Recv == nil {
				names = append(names, d.Name.Name)
			} else {
				names = append(names, nameOfType(d.Recv.List[0].Type)+"."+d.Name.Name)
			}
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				names = append(names, declaredBy(spec)...)
			}
		}
	}
	return names
}

func declaredBy(spec ast.Spec) (names []string) {
	switch s := spec.(type) {
	case *ast.ValueSpec:
		for _, name := range s.Names {
			names = append(names, name.Name)
		}
	case *ast.TypeSpec:
		names = append(names, s.Name.Name)
		for _, member := range membersOf(s.Type) {
			names = append(names, s.Name.Name+"."+member)
		}
	}
	return names
}

// membersOf returns the fields of a struct or the methods of an interface.
func membersOf(t ast.Expr) (names []string) {
	var members []*ast.Field
	switch t := t.(type) {
	case *ast.StructType:
		members = t.Fields.List
	case *ast.InterfaceType:
		members = t.Methods.List
	}
	for _, member := range members {
		if len(member.Names) == 0 { // embedded
			names = append(names, nameOfType(member.Type))
		}
		for _, name := range member.Names {
			names = append(names, name.Name)
		}
	}
	return names
}

// nameOfType returns T for the types T, *T, T[P] and pkg.T, and "" for any other.
func nameOfType(t ast.Expr) string {
	switch t := t.(type) {
	case *ast.Ident:
		return t.Name
	case *ast.SelectorExpr:
		return t.Sel.Name
	case *ast.StarExpr:
		return nameOfType(t.X)
	case *ast.IndexExpr:
		return nameOfType(t.X)
	case *ast.IndexListExpr:
		return nameOfType(t.X)
	}
	return ""
}

// ParseNames reads a list whose lines are "PATH: NAME…". A paragraph of such lines must begin with
// a comment, which gives their reason.
func ParseNames(list string) (Names, error) {
	names, hasReason := Names{}, false
	for i, line := range strings.Split(list, "\n") {
		path, declared, isEntry := strings.Cut(line, ":")
		switch {
		case line == "":
			hasReason = false
		case strings.HasPrefix(line, "#"):
			hasReason = hasReason || strings.Trim(line, "# ") != ""
		case !isEntry:
			return nil, fmt.Errorf("line %d: got %q, want PATH: NAME…", i+1, line)
		case !hasReason:
			return nil, fmt.Errorf("line %d: no comment above it gives a reason", i+1)
		default:
			for _, name := range strings.Fields(declared) {
				names[path+"."+name] = true
			}
		}
	}
	return names, nil
}

// String returns the names as lines for ParseNames.
func (n Names) String() string {
	const listColumns = 120
	var text strings.Builder
	previous, columns := "", 0
	for _, full := range slices.Sorted(maps.Keys(n)) {
		path, name, _ := strings.Cut(full, ".")
		if path != previous || columns+1+len(name) > listColumns {
			text.WriteString("\n" + path + ":")
			previous, columns = path, len(path)+1
		}
		text.WriteString(" " + name)
		columns += 1 + len(name)
	}
	return strings.TrimPrefix(text.String()+"\n", "\n")
}

// Without returns the names that none of the others has.
func (n Names) Without(others ...Names) Names {
	rest := maps.Clone(n)
	for _, other := range others {
		maps.DeleteFunc(rest, func(name string, _ bool) bool { return other[name] })
	}
	return rest
}
