package views

import (
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// The limits of the description of a type, which may be recursive.
const (
	maxDeclared      = 500 // fields
	maxDeclaredDepth = 4   // names in the path of a field
	maxDeclaredText  = 100 // bytes of the type of a field
)

// declaredField is a row, or a field within it. The elements of a list have the path of the list.
type declaredField struct {
	path []any
	t    *valuetype.Type
}

// declaredFields describes a row, its fields in their declared order, and then the fields of those.
func declaredFields(row *valuetype.Type) (described []any) {
	all := []declaredField{{[]any{}, row}}
	for i := 0; i < len(all); i++ {
		at, w := all[i], typeWalk{seen: map[*valuetype.Type]bool{}}
		w.visit(at.t)
		described = append(described, map[string]any{
			"path": at.path, "type": script.Clip(at.t.String(), maxDeclaredText), "time": w.isTime,
		})
		for _, f := range w.fields {
			if len(all) <= maxDeclared && len(at.path) < maxDeclaredDepth {
				all = append(all, declaredField{append(slices.Clip(at.path), f.Name), f.Type})
			}
		}
	}
	return described
}

// typeWalk looks through names, unions and lists.
type typeWalk struct {
	seen   map[*valuetype.Type]bool
	isTime bool
	fields []valuetype.Field // of several with one name, the first
}

func (w *typeWalk) visit(t *valuetype.Type) {
	if t == nil || w.seen[t] {
		return
	}
	w.seen[t] = true
	s := t.Shape()
	w.isTime = w.isTime || s.Name == valuetype.Time
	for _, f := range slices.Concat(s.Mixed, s.Fields) {
		isSame := func(other valuetype.Field) bool { return other.Name == f.Name }
		if f.Key == nil && len(w.fields) < maxDeclared && !slices.ContainsFunc(w.fields, isSame) {
			w.fields = append(w.fields, f)
		}
	}
	if s.Key == nil {
		w.visit(s.Element)
	}
	for _, part := range append(s.Alternatives, s.Definition) {
		w.visit(part)
	}
}
