package rowtype

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Parameters are the declared types of the parameters of a function. They are immutable.
type Parameters struct {
	Names      []string
	Types      []*Type // one for each of Names, up to the last that has a type; nil: any value
	IsVariadic bool
	Rest       *Type // of each further argument; nil: any value
}

// Check reads the arguments from number first, counted from zero, to before count. It returns the
// steps that it has taken, and why they do not have their types, or an empty text. It gives up
// after more than limit steps, and does not allocate for arguments that fit.
func (p *Parameters) Check(r value.Reader, first, count, limit int) (steps int, problem string) {
	if count > len(p.Names) && !p.IsVariadic {
		return 0, fmt.Sprintf("got %d arguments, want at most %d", count, len(p.Names))
	}
	end := len(p.Types)
	if p.Rest != nil {
		end = max(end, count)
	}
	for i := first; i < end; i++ {
		switch t := p.typeOf(i); {
		case i >= count:
			if t != nil && !t.isOptional() {
				return steps, p.Names[i] + " is missing"
			}
		case t == nil:
			if r.Skip() != nil {
				return steps, p.nameOf(i) + " is malformed"
			}
		case t.readPlain(&r), i == end-1 && t.takesTableAt(r):
		default:
			n, misfit := t.Check(&r, limit-steps)
			steps += n
			if misfit != nil {
				return steps, misfit.Of(p.nameOf(i))
			}
		}
	}
	return steps, ""
}

// TakesTexts reports whether any strings are valid arguments. p may be nil.
func (p *Parameters) TakesTexts() bool {
	for i := 0; p != nil && i < len(p.Types); i++ {
		if t := p.Types[i]; t != nil && !t.TakesTexts() {
			return false
		}
	}
	return true
}

func (p *Parameters) typeOf(i int) *Type {
	switch {
	case i < len(p.Types):
		return p.Types[i]
	case i < len(p.Names):
		return nil
	}
	return p.Rest
}

func (p *Parameters) nameOf(i int) string {
	if i < len(p.Names) {
		return p.Names[i]
	}
	return fmt.Sprint("argument ", i+1)
}

// TakesTexts reports whether every string has the type. Check takes one step for it.
func (t *Type) TakesTexts() bool { return t.admits&texts != 0 }

// IsAny reports whether every value has the type.
func (t *Type) IsAny() bool { return t.admits == everything }

// readPlain reads the next value if it is a short string or an integer, and the type admits all of
// those. It is a fast path, as most values are such.
func (t *Type) readPlain(r *value.Reader) bool {
	if t.admits&texts != 0 {
		if _, ok := r.Text(); ok {
			return true
		}
	}
	ahead := *r
	if x, ok := ahead.Number(); ok && t.admits&integers != 0 {
		if _, ok = value.Integer(x); ok {
			*r = ahead
			return true
		}
	}
	return false
}

// takesTableAt reports whether the next value is a table, and the type admits every table.
func (t *Type) takesTableAt(r value.Reader) bool {
	if t.admits&allTables == 0 {
		return false
	}
	head, _ := r.Next() // after an error its kind is Nil
	return head.Kind >= value.Array
}
