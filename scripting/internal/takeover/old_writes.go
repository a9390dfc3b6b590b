package takeover

import (
	"encoding/json"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/rowdiff"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// This file only replays the entries of release 0.9 and earlier, and serves a cluster that has not
// run cluster upgrade. Its results must never change. change.go has the present rules.

// These decide the result of a plan, so they are part of the language, as is package rowdiff.
const (
	writesLanguage = 12     // the first version whose plans report the writes of migrate
	planRows       = 50_000 // that a plan compares, in each collection
)

// migrateCount counts the writes of migrate, which are in the journal of a space.
type migrateCount struct {
	s     *script.Script
	space *state.Space

	isRollback bool // the writes are those of the functions rollback that lead to s

	maxRows  int   // of a collection
	maxSteps int64 // that are left for converting the former rows

	counted map[string]*migrated // by collection
}

// migrated has the counts of a collection.
type migrated struct {
	*rowdiff.Counter
	seen map[string]bool // keys
}

// writes compares the rows that migrate has written with those that it has got.
func (m *migrateCount) writes() (all names.Writes) {
	m.counted = map[string]*migrated{}
	s, live := m.s, m.space.Live()
	s.Entry, s.Space, s.View = nil, nil, live
	var deleted []state.Write // owners
	number := -1
	m.space.Writes(s.MigrationMark, func(w state.Write) {
		if number < 0 || s.Collections[number].Name != w.Collection {
			number = s.Number(w.Collection)
		}
		if number >= 0 {
			m.count(number, state.Pair{Key: w.Key, Val: w.Before})
		} else if strings.HasSuffix(w.Collection, script.DeletedRows) {
			deleted = append(deleted, w)
		}
	})
	for _, w := range deleted {
		m.countOwned(w)
	}
	for _, c := range m.counted {
		if w := c.Writes(); w.Added+w.Changed+w.Deleted > 0 || w.IsSample {
			all.Add(w)
		}
	}
	return all
}

// countOwned counts the rows of a deleted owner, which are still stored.
func (m *migrateCount) countOwned(gone state.Write) {
	owners := m.s.Number(strings.TrimSuffix(gone.Collection, script.DeletedRows))
	prefix, _, _ := state.SplitKey(gone.Key)
	for number, c := range m.s.Collections {
		for from, more := prefix, owners >= 0 && c.Of == owners+1; more; {
			page := m.s.View.Page(nil, number, from, prefix+state.BehindRank, script.PageSize)
			more = len(page) == script.PageSize
			for _, p := range page {
				from, more = p.Key+"\x00", m.count(number, p) && more
			}
		}
	}
}

// count counts a row by its former value, unless it has been counted. It returns false if the
// collection has reached maxRows.
func (m *migrateCount) count(number int, was state.Pair) bool {
	declared := &m.s.Collections[number]
	c := m.counted[declared.Name]
	if c == nil {
		function := "migrate"
		if m.isRollback {
			function = "rollback"
		}
		c = &migrated{rowdiff.New(function, declared.Name), map[string]bool{}}
		m.counted[declared.Name] = c
	}
	if len(c.seen) == m.maxRows {
		c.Skip()
		return false
	}
	if c.seen[was.Key] {
		return true
	}
	c.seen[was.Key] = true
	now, _ := m.s.View.Get(number, script.Raw(was.Key))
	if isOwnerDeleted(m.s.View, deletedOwners(m.s, m.s.View, number), was.Key) {
		now = ""
	}
	if declared.Converts && !m.isRollback && was.Val != "" && now != "" {
		if m.maxSteps <= 0 {
			c.Skip()
			return true
		}
		if val, failure := m.s.Convert(number, was); failure == nil { // else migrate has replaced it
			was.Val = val
		}
		m.maxSteps -= m.s.Used().Steps
	}
	c.Row(was.Val, now)
	return true
}

// listWrites returns writes for an answer, which has the form of their JSON.
func listWrites(w names.Writes) []any {
	list := []any{}
	if len(w) > 0 {
		text, _ := json.Marshal(w) // it has only texts and numbers
		_ = json.Unmarshal(text, &list)
	}
	return list
}
