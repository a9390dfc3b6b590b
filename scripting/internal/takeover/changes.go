package takeover

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// form is a row as a script reads it. Its strings are stored values; empty: none.
type form struct{ val, expires string }

// changedRow is a row that a function may have changed.
type changedRow struct {
	key      string // a stored key of it
	was, now form
}

// changesOf returns the rows that the functions of s have written since a mark, by the number of
// their collection and in the order of their keys. A row within another one is known by the key of
// its owner, so it also counts if the owner was deleted or stored anew.
func changesOf(s *script.Script, space *state.Space, mark int) [][]changedRow {
	j := journalOf(s, space, mark)
	all := make([][]changedRow, len(s.Collections))
	for number := range s.Collections {
		all[number] = j.changes(number)
	}
	return all
}

// beforeMark has the values that the collections of a space had at a mark, where they were written.
type beforeMark struct {
	s    *script.Script
	live *state.View
	was  map[int]map[string]string // by the number of a collection and a key
}

func journalOf(s *script.Script, space *state.Space, mark int) *beforeMark {
	j := &beforeMark{s: s, live: space.Live(), was: map[int]map[string]string{}}
	names, last, number := space.Names(), "", -1
	space.Writes(mark, func(w state.Write) {
		if w.Collection != last {
			last, number = w.Collection, slices.Index(names, w.Collection)
		}
		if number < 0 { // the entry has dropped it
			return
		}
		if j.was[number] == nil {
			j.was[number] = map[string]string{}
		}
		if _, isSeen := j.was[number][w.Key]; !isSeen {
			j.was[number][w.Key] = w.Before
		}
	})
	return j
}

// get returns the former and the present value of a key.
func (j *beforeMark) get(number int, key string) (was, now string) {
	now, _ = j.live.Get(number, script.Raw(key))
	was, isWritten := j.was[number][key]
	if !isWritten {
		was = now
	}
	return was, now
}

// about is get for a companion of a map, which may lack it.
func (j *beforeMark) about(number int, what, key string) (was, now string) {
	if at, ok := j.s.Companion(number, what); ok {
		return j.get(at, key)
	}
	return "", ""
}

// changes is changesOf for one collection.
func (j *beforeMark) changes(number int) []changedRow {
	keys := slices.Collect(maps.Keys(j.was[number]))
	if at, ok := j.s.Companion(number, script.ExpiryTimes); ok {
		keys = slices.AppendSeq(keys, maps.Keys(j.was[at]))
	}
	formerOwners, owners := j.movedOwners(number)
	for _, prefixes := range []map[string]string{formerOwners, owners} {
		for prefix := range prefixes {
			rows := j.live.Page(nil, number, prefix, prefix+state.BehindRank, j.live.Len(number))
			for _, p := range rows {
				keys = append(keys, p.Key)
			}
		}
	}
	slices.Sort(keys)
	rows, deleted := map[string]changedRow{}, deletedOwners(j.s, j.live, number)
	for _, key := range slices.Compact(keys) {
		was, now := j.forms(number, key)
		prefix := script.RowPrefix(key)
		if name := cmp.Or(formerOwners[prefix], prefix) + key[len(prefix):]; was.val != "" {
			rows[name] = changedRow{cmp.Or(rows[name].key, key), was, rows[name].now}
		}
		hasLostOwner := formerOwners[prefix] != "" && owners[prefix] == "" ||
			isOwnerDeleted(j.live, deleted, key)
		if name := cmp.Or(owners[prefix], prefix) + key[len(prefix):]; now.val != "" && !hasLostOwner {
			rows[name] = changedRow{key, rows[name].was, now}
		}
	}
	list := make([]changedRow, 0, len(rows))
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		list = append(list, rows[name])
	}
	return list
}

// movedOwners returns, for the owners of a map whose ids have changed, a name for each former and
// each present prefix. Equal keys of owners have equal names.
func (j *beforeMark) movedOwners(number int) (former, present map[string]string) {
	former, present = map[string]string{}, map[string]string{}
	of := j.s.Collections[number].Of
	if of == 0 {
		return former, present
	}
	ids, _ := j.s.Companion(of-1, script.RowIDs)
	for owner := range j.was[ids] {
		was, now := j.get(ids, owner)
		name := strings.ReplaceAll(owner, "\x00", "\x00\x01") + "\x00\x00"
		if was != now && was != "" {
			former[script.RowOf(was)] = name
		}
		if was != now && now != "" {
			present[script.RowOf(now)] = name
		}
	}
	return former, present
}

// forms returns the former and the present form of a row, at the level of the running function. A
// row that cannot be converted stays as it is stored.
func (j *beforeMark) forms(number int, key string) (was, now form) {
	was.val, now.val = j.get(number, key)
	was.expires, now.expires = j.about(number, script.ExpiryTimes, key)
	_, conversion := j.about(number, script.Converting, script.Text(j.s.Single))
	formerMark, mark := j.about(number, script.Written, key)
	convert := func(val, mark string) string {
		level := j.s.LevelBy(conversion, key, mark)
		if val == "" || level >= j.s.CallLevel() {
			return val
		}
		next, _ := j.s.Migrator.ConvertRow(number, state.Pair{Key: key, Val: val}, level)
		return cmp.Or(next, val)
	}
	was.val, now.val = convert(was.val, formerMark), convert(now.val, mark)
	return was, now
}
