package script

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Companion is a hidden collection with metadata of the rows of a map, under the same keys. Its
// name is NAME@WHAT, which no script can declare. Companions follow the declared collections in a
// Space, so digests, snapshots and rollbacks include them. The Space stores ExpiryTimes and
// LastChanges in the rows themselves.
type Companion struct {
	Of, At int // the numbers of the map and of the companion
	What   string
}

// What companions store, which ends their names.
const (
	CompanionMark = "@"
	ExpiryTimes   = state.ExpiresColumn // when the row expires, in milliseconds; sorted, too
	LeaseTerms    = "@lease"            // the period and the term of that time; see ExtendLease
	LastChanges   = state.ChangedColumn // the index of the last entry that wrote the row
	RowIDs        = "@row"              // the id of a row that owns others; see RemoveRow
	DeletedRows   = "@gone"             // ids of deleted rows whose owned rows are not deleted yet
	Converting    = "@convert"          // one Conversion, while rows are left to convert
	Written       = "@written"          // the version or level of a row written ahead of that
)

// HasRowKeys reports whether the keys of the companion are those of the rows of its map.
func (c Companion) HasRowKeys() bool { return c.What != DeletedRows && c.What != Converting }

// isColumn reports whether the Space stores the companion in the rows of its map.
func (c Companion) isColumn() bool { return c.What == ExpiryTimes || c.What == LastChanges }

// IsCompanion reports whether a collection is a companion.
func IsCompanion(name string) bool { return strings.Contains(name, CompanionMark) }

// Companions returns the suffixes of the names of the companions of a map.
func (o *MapOptions) Companions() (what []string) {
	if o.Expires {
		what = append(what, ExpiryTimes)
	}
	if o.Leases {
		what = append(what, LeaseTerms)
	}
	if o.Changes {
		what = append(what, LastChanges)
	}
	if o.Owns {
		what = append(what, RowIDs, DeletedRows) // RemoveRow relies on the order
	}
	if o.Converts {
		what = append(what, Converting)
	}
	if o.MarksWrites {
		what = append(what, Written)
	}
	return what
}

// FindCompanions numbers the companions in the order of names, and sets Owned.
func (s *Script) FindCompanions() {
	for i := range s.Collections {
		if s.Collections[i].Of > 0 {
			s.Owned = append(s.Owned, i)
		}
		for _, what := range s.Collections[i].Companions() {
			at := len(s.Collections) + len(s.Companions)
			s.Companions = append(s.Companions, Companion{i, at, what})
			if what == RowIDs || what == DeletedRows {
				s.Owned = append(s.Owned, at)
			}
		}
	}
	s.findUncounted()
}

// Names returns the names of the declared collections, then those of their companions,
// OutboxName if the script has a service, DeliveriesName if it has a webhook, RandomName if it
// draws, and ZonesName if it loads version 2 of the library time.
func (s *Script) Names() []string {
	names := make([]string, len(s.Collections), len(s.Collections)+1)
	for i, c := range s.Collections {
		names[i] = c.Name
	}
	for _, c := range s.Collections {
		for _, what := range c.Companions() {
			names = append(names, c.Name+what)
		}
	}
	if len(s.Services) > 0 {
		names = append(names, OutboxName)
	}
	if len(s.Routes.Webhooks) > 0 {
		names = append(names, DeliveriesName)
	}
	if s.Draws {
		names = append(names, RandomName)
	}
	if s.TimeZones.Version > 1 {
		names = append(names, ZonesName)
	}
	return names
}

// Orders returns by what each of these collections is sorted besides its keys.
func (s *Script) Orders() [][]string {
	var by [][]string
	for i := range s.Collections {
		var orders []string
		for _, o := range s.Collections[i].Orders() {
			orders = append(orders, o.By)
		}
		by = append(by, orders)
	}
	for _, c := range s.Companions {
		var orders []string
		if c.What == ExpiryTimes {
			orders = append(orders, state.ByValue)
		}
		by = append(by, orders)
	}
	return by
}

// Orders returns the orders of a map besides that by key. The order for scans is named "scan".
func (c *Collection) Orders() (all []Index) {
	if c.Order != "" {
		all = append(all, Index{Name: c.Order, By: state.ByField(c.Order)})
	}
	if c.Scan {
		all = append(all, Index{Name: "scan", By: state.ByHash})
	}
	return append(all, c.Indexes...)
}

// Number returns the number of a declared collection, or -1.
func (s *Script) Number(name string) int {
	return slices.IndexFunc(s.Collections, func(c Collection) bool { return c.Name == name })
}

// Companion returns the number of a companion of a map, if it has that companion.
func (s *Script) Companion(of int, what string) (at int, ok bool) {
	for _, c := range s.Companions {
		if c.Of == of && c.What == what {
			return c.At, true
		}
	}
	return 0, false
}

// Stamping returns what m:set does to the companions of a map.
func (s *Script) Stamping(of int) (to state.Stamping) {
	to.Changed, _ = s.Companion(of, LastChanges)
	if s.Collections[of].SetForgetsExpiry {
		to.Expires, _ = s.Companion(of, ExpiryTimes)
	}
	return to
}

// Owner is a row that owns others: its key, and the prefix of their keys.
type Owner struct {
	Key   []byte
	Row   string
	IsNew bool // the prefix was allocated by this command
}

// RowOf returns the prefix of the keys of owned rows, from the encoded id of the owner; it is empty
// without an id.
func RowOf(val string) string {
	return string(AppendRowOf(make([]byte, 0, 1+state.RowIDSize), val))
}

// AppendRowOf appends the result of RowOf.
func AppendRowOf(dst []byte, val string) []byte {
	if val == "" {
		return dst
	}
	r := value.NewReader(Raw(val))
	t, _ := r.Next() // what is stored has been checked
	return state.AppendRow(dst, t.Bytes)
}

// RemoveRow deletes a row, its entries in companions, and the rows that it owns.
func (s *Script) RemoveRow(space *state.Space, view *state.View, number int, key []byte) {
	s.Removals++
	for _, c := range s.Companions {
		if c.Of != number || !c.HasRowKeys() {
			continue
		}
		if c.What == RowIDs {
			if id, ok := view.Get(c.At, key); ok {
				space.Set(c.At+1, state.StringKey(nil, RowOf(id)), value.AppendBool(nil, true))
			}
		}
		space.Set(c.At, key, nil)
	}
	space.Set(number, key, nil) // last: stamps without a value cost a slot in another tree
}
