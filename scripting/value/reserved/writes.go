package reserved

import (
	"cmp"
	"slices"
)

// Invariant is the query of scripting.Change.Invariant. It answers deploy.Verdict.
const Invariant = "@invariant"

// InvariantHolds is the outcome of an invariant that holds.
const InvariantHolds = "holds"

// The verdicts of Invariant.
const (
	InvariantBreaks    = "breaks"
	InvariantUnchecked = "unchecked"
)

// maxFields is the number of fields of a collection that Writes names.
const maxFields = 30

// Writes is what a push does to the rows. It has names of fields, and neither keys nor values.
type Writes []CollectionWrites

// CollectionWrites is what one function does to the rows of a collection.
type CollectionWrites struct {
	By         string `json:"by"` // convert, migrate, rollback, revert or discards
	Collection string `json:"collection"`
	Migration  string `json:"migration,omitempty"` // if the push has several

	Rows    int64 `json:"rows"` // that were compared
	Added   int64 `json:"added"`
	Changed int64 `json:"changed"`
	Deleted int64 `json:"deleted"`
	// IsSample: not all rows were compared, so the real numbers may be higher.
	IsSample bool `json:"sample,omitempty"`

	// Fields are those of the changed rows, the most frequent first.
	Fields []FieldWrites `json:"fields,omitempty"`
	// Others is the sum over the fields that Fields has no room for.
	Others FieldWrites `json:"other_fields,omitzero"`
}

// FieldWrites has the numbers of rows in which a field is added, changed and removed.
type FieldWrites struct {
	Field   string `json:"field,omitempty"` // such as phone, address.city or items[].price
	Added   int64  `json:"added"`
	Changed int64  `json:"changed"`
	Removed int64  `json:"removed"`
}

// Add adds the writes to further rows. The result is sorted by migration, function and
// collection.
func (w *Writes) Add(more ...CollectionWrites) {
	for _, c := range more {
		at, ok := slices.BinarySearchFunc(*w, c, func(a, b CollectionWrites) int {
			return cmp.Or(cmp.Compare(a.Migration, b.Migration), cmp.Compare(a.By, b.By),
				cmp.Compare(a.Collection, b.Collection))
		})
		if !ok {
			empty := CollectionWrites{By: c.By, Collection: c.Collection, Migration: c.Migration}
			*w = slices.Insert(*w, at, empty)
		}
		(*w)[at].add(c)
	}
}

func (w *CollectionWrites) add(c CollectionWrites) {
	w.Rows, w.IsSample = w.Rows+c.Rows, w.IsSample || c.IsSample
	w.Added, w.Changed, w.Deleted = w.Added+c.Added, w.Changed+c.Changed, w.Deleted+c.Deleted
	w.Others.add(c.Others)
	had := len(w.Fields)
	for _, f := range c.Fields {
		isSame := func(x FieldWrites) bool { return x.Field == f.Field }
		if at := slices.IndexFunc(w.Fields[:had], isSame); at >= 0 {
			w.Fields[at].add(f)
		} else {
			w.Fields = append(w.Fields, f)
		}
	}
	slices.SortFunc(w.Fields, func(a, b FieldWrites) int {
		return cmp.Or(cmp.Compare(b.sum(), a.sum()), cmp.Compare(b.Removed, a.Removed),
			cmp.Compare(a.Field, b.Field))
	})
	kept := min(len(w.Fields), maxFields)
	for _, f := range w.Fields[kept:] {
		w.Others.add(f)
	}
	w.Fields = w.Fields[:kept]
}

func (f *FieldWrites) add(x FieldWrites) {
	f.Added, f.Changed, f.Removed = f.Added+x.Added, f.Changed+x.Changed, f.Removed+x.Removed
}

func (f *FieldWrites) sum() int64 { return f.Added + f.Changed + f.Removed }
