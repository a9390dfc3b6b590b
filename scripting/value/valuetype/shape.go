package valuetype

// Shape is the outermost level of a type, for translating it to another language. Exactly one of
// Basic, Literal, Constant, Element, Fields, Tuple, Alternatives and Name is set.
type Shape struct {
	Basic        string  // any, nil, boolean, integer, number, string or table
	Literal      *string // a string that is the only value
	Constant     string  // true, false or an integer that is the only value
	Key, Element *Type   // of a dictionary; an array has no Key
	Fields       []Field // of a record; the type of an optional one has IsOptional
	Tuple        []*Type // the types of a list by position
	Alternatives []*Type // of a union

	// Mixed has all fields of a class in which some have a name and others stand for many keys. The
	// other members describe such a class only roughly.
	Mixed []Field

	Name, Doc  string // of a class or an alias
	Definition *Type  // what Name stands for
}

// Shape returns the outermost level of the type.
func (t *Type) Shape() (s Shape) {
	s.Mixed = t.mixed
	switch t.kind {
	case basic:
		s.Basic = t.name
	case literal:
		s.Literal = new(t.name)
	case constant:
		s.Constant = t.name
	case array:
		s.Element = t.parts[0]
	case dictionary:
		s.Key, s.Element = t.parts[0], t.parts[1]
	case tuple:
		s.Tuple = append(s.Tuple, t.parts...)
	case union:
		s.Alternatives = append(s.Alternatives, t.parts...)
	case named:
		s.Name, s.Doc, s.Definition = t.name, t.docs[0], t.parts[0]
	case record:
		for i, name := range t.names {
			s.Fields = append(s.Fields, Field{Name: name, Type: t.parts[i]})
			if t.docs != nil {
				s.Fields[i].Doc = t.docs[i]
			}
		}
	}
	return s
}

// Resolved returns the alternatives of the type, with those of its definition for each name.
func (t *Type) Resolved() []*Type { return t.appendResolved(nil) }

// fewAlternatives is the capacity with which appendResolved rarely allocates.
const fewAlternatives = 8

func (t *Type) appendResolved(list []*Type) []*Type {
	if t.kind != union && t.kind != named {
		return append(list, t)
	}
	for _, part := range t.parts {
		list = part.appendResolved(list)
	}
	return list
}

// WithoutNil returns the type without its alternative nil, unless that is the only one.
func (t *Type) WithoutNil() *Type { return t.withoutNil() }
