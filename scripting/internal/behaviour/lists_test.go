package behaviour

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

// posts returns a version of a script with these indexes.
func posts(version int, indexes string) Source {
	return Source{Name: "posts.lua", Text: fmt.Appendf(nil, `
		local posts = state.map("posts", { indexes = { %s } })
		local function keys(rows)
		  for i, row in ipairs(rows) do rows[i] = row[1] end
		  return rows
		end
		return { name = "posts", version = %d, limits = { steps = 50000000 },
		  commands = {
		    set = function(key, row) posts[row and "set" or "delete"](posts, key, row) return "OK" end,
		    undo = function(key, row) posts:set(key, row) fail("undone") end,
		    fill = function(n, tags)
		      for key = 1, n do posts:set(key, { t = 0, tags = tags, at = 0 }) end
		    end,
		  },
		  queries = {
		    page = function(o)
		      local rows, cursor = posts:page(o)
		      return { keys = keys(rows), cursor = cursor }
		    end,
		    rank = function(key, o) return posts:rank(key, o) end,
		  } }`, indexes, version)}
}

const tagIndex = `tag = { "t", "tags", "at", each = "tags" }`

type object = map[string]any

// postPage is a result of the query page.
type postPage struct {
	Keys   []int
	Cursor any
}

func (l *living) postPage(options object) (p postPage) {
	l.t.Helper()
	maps.DeleteFunc(options, func(_ string, v any) bool { return v == nil })
	if got := l.ask("page", options); json.Unmarshal([]byte(got), &p) != nil {
		l.t.Fatalf("page %v: %s", options, got)
	}
	return p
}

type post struct {
	t, at int
	tags  []any
}

// postsModel keeps the rows without an index.
type postsModel map[int]post

// write changes a random row, in the model unless the command is undone or refused.
func (m postsModel) write(l *living, r *rand.Rand, isUnique bool) {
	key, p := r.IntN(40), post{t: r.IntN(2), at: r.IntN(6), tags: []any{}}
	for range r.IntN(4) {
		p.tags = append(p.tags, []any{"a", "a\x00", "b", 7, true}[r.IntN(5)])
	}
	isDuplicate := false
	for other, o := range m {
		isDuplicate = isDuplicate || isUnique && other != key && o.t == p.t && o.at == p.at &&
			slices.ContainsFunc(o.tags, func(tag any) bool { return slices.Contains(p.tags, tag) })
	}
	switch row := (object{"t": p.t, "at": p.at, "tags": p.tags}); {
	case r.IntN(6) == 0:
		l.want(encode(l.t, "set", key), `"OK"`)
		delete(m, key)
	case isDuplicate:
		l.want(encode(l.t, "set", key, row), "duplicate: ")
	case r.IntN(6) == 0:
		l.want(encode(l.t, "undo", key, row), "undone")
	default:
		l.want(encode(l.t, "set", key, row), `"OK"`)
		m[key] = p
	}
}

// tagged returns the keys of the rows with a tag, in the order of the index.
func (m postsModel) tagged(t int, tag any, reverse bool) (keys []int) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		if m[key].t == t && slices.Contains(m[key].tags, tag) {
			keys = append(keys, key)
		}
	}
	slices.SortStableFunc(keys, func(a, b int) int { return m[a].at - m[b].at })
	if reverse {
		slices.Reverse(keys)
	}
	return keys
}

// TestAdjacentPagesOfAListIndexAddUp reads pages, writes at random, and reads the same pages by
// their cursors. Together they must be the range, as a plain sort has it.
func TestAdjacentPagesOfAListIndexAddUp(t *testing.T) {
	for seed := range uint64(40) {
		r, model, isUnique := rand.New(rand.NewPCG(seed, 0)), postsModel{}, seed%2 == 1
		index := strings.Replace(tagIndex, "each", fmt.Sprintf("unique = %t, each", isUnique), 1)
		l := &living{Machine: machineIn(t, posts(1, index), NewestLanguage), t: t}
		for range 10 {
			group, tag, reverse := r.IntN(2), []any{"a", 7, true}[r.IntN(3)], r.IntN(2) == 0
			read := func(after, through any, limit int) postPage {
				return l.postPage(object{"by": "tag", "prefix": []any{group, tag}, "reverse": reverse,
					"after": after, "through": through, "limit": limit})
			}
			ends := []any{read(nil, nil, 2).Cursor}
			for last := ends[0]; last != nil; ends = append(ends, last) {
				last = read(last, nil, 2).Cursor
			}
			for range 20 {
				model.write(l, r, isUnique)
			}
			if err := l.Restore(bytes.NewReader(snapshotOf(t, l.Machine))); r.IntN(2) == 0 || err != nil {
				model.write(l, r, isUnique)
			}
			var got []int
			for i, after := 0, any(nil); i < len(ends); i, after = i+1, ends[i] {
				got = append(got, read(after, ends[i], 100).Keys...)
			}
			if want := model.tagged(group, tag, reverse); !slices.Equal(got, want) {
				t.Fatalf("seed %d, tag %v: got %v, want %v", seed, tag, got, want)
			}
			for i, key := range got {
				l.wantAnswer(fmt.Sprint(i+1), "rank", key,
					object{"by": "tag", "prefix": []any{group, tag}, "reverse": reverse})
			}
		}
	}
}

func TestFollowedPageThatOutgrowsItsLimitHasACursor(t *testing.T) {
	l := &living{Machine: machineIn(t, posts(1, ""), NewestLanguage), t: t}
	for _, key := range []int{10, 20, 30} {
		l.call("set", key, true)
	}
	end := l.postPage(object{"limit": 2}).Cursor
	if p := l.postPage(object{"limit": 2, "through": end}); len(p.Keys) != 2 || p.Cursor != nil {
		t.Errorf("got %v, want two keys and no cursor", p)
	}
	l.call("set", 15, true)
	middle := l.postPage(object{"limit": 2, "through": end}).Cursor
	if p := l.postPage(object{"after": middle, "through": end}); !slices.Equal(p.Keys, []int{20}) {
		t.Errorf("got %v after the split, want 20", p)
	}
	l.wantAnswer("bad_arguments: through must be nil, or a cursor", "page", object{"through": "x"})
}

func TestListIndexRefusesOtherValuesAndOpenReads(t *testing.T) {
	l := &living{Machine: machineIn(t, posts(1, tagIndex), NewestLanguage), t: t}
	for _, tags := range []any{"a", object{"a": 1}, []any{[]any{1}}, []any{1, nil, 2},
		[]any{strings.Repeat("a", 4097)}, slices.Repeat([]any{1}, 257)} {
		for _, row := range []object{{"t": 1, "at": 1, "tags": tags}, {"tags": tags}} {
			if got := l.call("set", 1, row); !strings.Contains(got, "'tags' is no list of at most 256") {
				t.Errorf("%.40v: got %s", row, got)
			}
		}
	}
	l.want(encode(t, "set", 1, object{"t": 1, "at": 1, "tags": slices.Repeat([]any{1}, 256)}), `"OK"`)
	l.wantAnswer("prefix must fix the fields up to the list 'tags'", "page", object{"by": "tag"})
	l.wantAnswer("prefix must fix", "rank", 1, object{"by": "tag", "prefix": []any{1}})
	l.wantAnswer("null", "rank", 1, object{"by": "tag", "prefix": []any{1, 2}})
	l.wantAnswer("null", "rank", 2, object{"by": "tag", "prefix": []any{1, 1, 1}})
}

// TestStepOfABuildCountsEntries also begins the build while the script still runs in version 7.
func TestStepOfABuildCountsEntries(t *testing.T) {
	l := &living{Machine: machineIn(t, posts(1, ""), 7), t: t}
	tags := make([]any, 100)
	for i := range tags {
		tags[i] = i
	}
	l.call("fill", 50, tags)
	old, err := EncodePrepare(posts(2, tagIndex), scriptOf(l).Hash)
	l.wantNoTrace(must(t, old, err), "refused: ")
	data, err := EncodePrepareIn(posts(2, tagIndex), scriptOf(l).Hash, NewestLanguage)
	l.want(must(t, data, err), "{")
	if Needs(data) != NewestLanguage {
		t.Errorf("got that it needs version %d", Needs(data))
	}
	steps := 0
	for ; l.IsWorking(); steps++ {
		l.do(Fire())
	}
	l.want(l.pushNewest(posts(2, tagIndex)), "{")
	keys := l.postPage(object{"by": "tag", "prefix": []any{0, 99}}).Keys
	if len(keys) != 50 || steps != 5 {
		t.Errorf("got %d rows after %d steps, want 50 after 5", len(keys), steps)
	}
}
