package tidy

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"time"
)

// constantTable has the constants of the module by the names of their package and their own, as in
// session.MaxKeys. It reads them from the source, so that none needs to be exported.
type constantTable map[string][]declaration

// declaration is the expression of a constant.
type declaration struct {
	dir, pkg string // the directory and name of its package
	value    ast.Expr
}

// constantsOf returns the constants of all code but the lab's, and the units of package time.
func constantsOf(packages []*Package) constantTable {
	c := constantTable{}
	for name, unit := range map[string]time.Duration{
		"Nanosecond": time.Nanosecond, "Microsecond": time.Microsecond, "Second": time.Second,
		"Millisecond": time.Millisecond, "Minute": time.Minute, "Hour": time.Hour,
	} {
		c["time."+name] = []declaration{{value: &ast.BasicLit{
			Kind: token.INT, Value: fmt.Sprint(unit.Nanoseconds()),
		}}}
	}
	for _, p := range packages {
		if within(p.Path, "cli/internal/lab") {
			continue
		}
		p.inspect(false, func(n ast.Node) {
			if d, ok := n.(*ast.GenDecl); ok && d.Tok == token.CONST {
				c.add(p, d)
			}
		})
	}
	return c
}

func (c constantTable) add(p *Package, d *ast.GenDecl) {
	pkg := p.code()[0].Syntax.Name.Name
	for _, spec := range d.Specs {
		spec := spec.(*ast.ValueSpec)
		for i, value := range spec.Values {
			name := pkg + "." + spec.Names[i].Name
			c[name] = append(c[name], declaration{p.Path, pkg, value})
		}
	}
}

// evaluate returns the value of a constant expression of Go.
func (c constantTable) evaluate(text string) (float64, error) {
	x, err := parser.ParseExpr(text)
	if err != nil {
		return 0, fmt.Errorf("parse %s: %w", text, err)
	}
	v, err := c.valueOf(declaration{value: x}, x)
	if err != nil {
		return 0, err
	}
	f, _ := constant.Float64Val(v)
	return f, nil
}

// valueOf evaluates a part of a declaration.
func (c constantTable) valueOf(in declaration, x ast.Expr) (constant.Value, error) {
	switch x := x.(type) {
	case *ast.BasicLit:
		if x.Kind == token.INT || x.Kind == token.FLOAT {
			return constant.MakeFromLiteral(x.Value, x.Kind, 0), nil
		}
	case *ast.ParenExpr:
		return c.valueOf(in, x.X)
	case *ast.CallExpr: // a conversion
		if len(x.Args) == 1 {
			return c.valueOf(in, x.Args[0])
		}
	case *ast.Ident:
		return c.lookUp(strings.TrimPrefix(in.pkg+"."+x.Name, "."), in.dir)
	case *ast.SelectorExpr:
		return c.lookUp(types.ExprString(x), "")
	case *ast.BinaryExpr:
		return c.combine(in, x)
	}
	return nil, fmt.Errorf("%s is not a number", types.ExprString(x))
}

// lookUp evaluates the only constant of this name. If dir is not empty, it must be declared there.
func (c constantTable) lookUp(name, dir string) (constant.Value, error) {
	var found []declaration
	for _, d := range c[name] {
		if dir == "" || d.dir == dir {
			found = append(found, d)
		}
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("%d constants have the name %s, want 1", len(found), name)
	}
	return c.valueOf(found[0], found[0].value)
}

func (c constantTable) combine(in declaration, x *ast.BinaryExpr) (constant.Value, error) {
	a, err := c.valueOf(in, x.X)
	if err != nil {
		return nil, err
	}
	b, err := c.valueOf(in, x.Y)
	if err != nil {
		return nil, err
	}
	switch {
	case x.Op == token.SHL || x.Op == token.SHR:
		n, _ := constant.Uint64Val(constant.ToInt(b))
		return constant.Shift(constant.ToInt(a), x.Op, uint(n)), nil
	case x.Op == token.QUO && a.Kind() == constant.Int && b.Kind() == constant.Int:
		return constant.BinaryOp(a, token.QUO_ASSIGN, b), nil // the division of integers
	}
	return constant.BinaryOp(a, x.Op, b), nil
}
