package lua

// Nulls has the members of a decoded object that were null; see Rules.KeptNulls. They are no keys
// of the table, and scripts cannot observe them except through the host. Assigning any value to
// such a member, even nil, forgets it.
type Nulls struct {
	Names  *Table // its keys are the members
	Origin int    // where the host has read the object
	Named  bool   // all keys of the object were strings
}

// Nulls returns what SetNulls has set, or nil.
func (t *Table) Nulls() *Nulls { return t.nulls }

// SetNulls makes a table remember its members that are null. It charges nothing.
func (t *Table) SetNulls(n *Nulls) { t.nulls = n }

// forget removes a member. It allocates nothing, and so needs no frame.
func (n *Nulls) forget(k Value) { n.Names.set(nil, k, Value{}) }
