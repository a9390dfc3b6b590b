package sim

import (
	"cmp"
	"crypto/sha256"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// collectionsModel is machines/collections.lua without its registers, on plain maps, with the
// scripts that have been installed. Its answers have the form of those of a registerModel.
type collectionsModel struct {
	awarded int64
	players map[string]player
	carts   map[string]*cart
	scripts []installed // the running one is last
	count   func(feature)
}

type player struct {
	score int64
	by    string
}

type cart struct {
	owner   string
	expires int64 // ms
	changed core.Index
	items   map[string]int64
}

// installed is a script in a version of the language.
type installed struct {
	hash     string
	language uint32

	hasOldFields bool // which ledgerLanguage refuses
}

// modelCall is a decoded command or query.
type modelCall struct {
	name  string
	args  []any
	user  string
	entry *core.Entry // nil: a query
}

func decodeCall(data []byte, user string, e *core.Entry) modelCall {
	all, _ := decoded(string(data)).([]any)
	if len(all) == 0 {
		return modelCall{}
	}
	name, _ := all[0].(string)
	return modelCall{name, all[1:], user, e}
}

func (c modelCall) arg(i int) any {
	if i >= len(c.args) {
		return nil
	}
	return c.args[i]
}

func (c modelCall) text(i int) string {
	if b, ok := c.arg(i).([]byte); ok {
		return string(b)
	}
	s, _ := c.arg(i).(string)
	return s
}

func (c modelCall) number(i int) int64 {
	n, _ := decoded(encoded(c.arg(i))).(float64)
	return int64(n)
}

// succeeded is the answer of a model that does not describe the value of a result.
const succeeded = "ok"

// collectionModels holds the commands and queries of the model.
var collectionModels = map[string]func(*collectionsModel, modelCall) string{
	"award": (*collectionsModel).award, "prune": (*collectionsModel).prune,
	"fill": (*collectionsModel).fill, "move": (*collectionsModel).move,
	"drop": (*collectionsModel).drop, "board": (*collectionsModel).board,
	"everyone": (*collectionsModel).everyone, "cart": (*collectionsModel).cart,
	reserved.Install: (*collectionsModel).install, reserved.Push: (*collectionsModel).push,
	reserved.Upgrade: (*collectionsModel).upgrade, reserved.Rollback: (*collectionsModel).rollback,
}

// answer executes a call. ok is false if the model does not have it.
func (m *collectionsModel) answer(c modelCall) (told string, ok bool) {
	if c.entry != nil {
		m.expire(c.entry.Time / 1e6)
	}
	switch f := collectionModels[c.name]; {
	case f == nil:
		return "", false
	case len(m.scripts) == 0 && c.name != reserved.Install: // a stale query, at a host that is behind
		return "!" + scripting.NoScript, true
	case c.user == guest && (c.name == "prune" || c.name == "drop"):
		m.count(featureForbidden)
		return "!" + core.CodeForbidden, true
	default:
		return f(m, c), true
	}
}

func (m *collectionsModel) expire(now int64) {
	maps.DeleteFunc(m.carts, func(_ string, c *cart) bool {
		if c.expires <= now {
			m.count(featureExpired)
		}
		return c.expires <= now
	})
}

// ranking returns the names of the players by ascending score.
func (m *collectionsModel) ranking() []string {
	return slices.SortedFunc(maps.Keys(m.players), func(a, b string) int {
		return cmp.Or(cmp.Compare(m.players[a].score, m.players[b].score), cmp.Compare(a, b))
	})
}

func (m *collectionsModel) award(c modelCall) string {
	m.count(featureValue)
	m.awarded += c.number(1)
	m.players[c.text(0)] = player{m.players[c.text(0)].score + c.number(1), c.user}
	return encoded(1 + slices.Index(m.ranking(), c.text(0)))
}

func (m *collectionsModel) prune(c modelCall) string {
	before := len(m.players)
	maps.DeleteFunc(m.players, func(_ string, p player) bool { return p.score >= c.number(0) })
	return encoded(before - len(m.players))
}

func (m *collectionsModel) fill(c modelCall) string {
	k := m.carts[c.text(0)]
	if k == nil {
		k = &cart{owner: c.user, items: map[string]int64{}}
		m.carts[c.text(0)] = k
	}
	k.expires, k.changed = c.entry.Time/1e6+c.number(2), c.entry.Index
	k.items[c.text(1)]++
	return encoded(k.items[c.text(1)])
}

func (m *collectionsModel) move(c modelCall) string {
	k := m.carts[c.text(0)]
	if k != nil && c.text(0) != c.text(1) {
		m.count(featureRenamed)
		delete(m.carts, c.text(0))
		m.carts[c.text(1)], k.changed = k, c.entry.Index
	}
	return encoded(k != nil)
}

func (m *collectionsModel) drop(c modelCall) string {
	if m.carts[c.text(0)] == nil {
		return "!no_cart"
	}
	delete(m.carts, c.text(0))
	return nothing
}

func (m *collectionsModel) board(modelCall) string {
	names, scores, best := m.ranking(), []any{}, []any{}
	for _, name := range names {
		scores = append(scores, []any{name, m.players[name].score})
	}
	if !slices.IsSorted(names) {
		m.count(featureOrdered)
	}
	slices.Reverse(names)
	for _, name := range names[:min(len(names), 2)] {
		p := m.players[name]
		best = append(best, []any{name, map[string]any{"score": p.score, "by": p.by}})
	}
	return encoded(map[string]any{"awarded": m.awarded, "scores": scores, "best": best})
}

func (m *collectionsModel) everyone(modelCall) string {
	names := []any{}
	for _, name := range slices.Sorted(maps.Keys(m.players)) {
		names = append(names, name)
	}
	if len(names) > 2 {
		m.count(featureScanned)
	}
	return encoded(names)
}

func (m *collectionsModel) cart(c modelCall) string {
	k := m.carts[c.text(0)]
	if k == nil {
		return encoded(map[string]any{"asker": c.user})
	}
	m.count(featureOwned)
	items := []any{}
	for _, article := range slices.Sorted(maps.Keys(k.items)) {
		items = append(items, []any{article, k.items[article]})
	}
	return encoded(map[string]any{"asker": c.user, "owner": k.owner, "changed": uint64(k.changed),
		"expires": k.expires, "items": items})
}

func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return string(sum[:])
}

// running returns the script that runs, or a zero one.
func (m *collectionsModel) running() installed {
	if len(m.scripts) == 0 {
		return installed{}
	}
	return m.scripts[len(m.scripts)-1]
}

// install lets a repeated @install succeed only as long as its script runs.
func (m *collectionsModel) install(c modelCall) string {
	if len(m.scripts) == 0 {
		return m.replace(installed{hashOf(c.text(1)), uint32(c.number(2)), false})
	}
	if m.running().hash != hashOf(c.text(1)) {
		return "!" + scripting.Installed
	}
	return succeeded
}

func (m *collectionsModel) push(c modelCall) string {
	if m.running().hash != c.text(3) {
		return "!" + scripting.Outdated
	}
	language := max(m.running().language, uint32(c.number(2)))
	hasOldFields := strings.Contains(c.text(1), oldFields)
	if hasOldFields && language >= ledgerLanguage {
		return "!" + scripting.Refused
	}
	m.count(featurePushed)
	return m.replace(installed{hashOf(c.text(1)), language, hasOldFields})
}

func (m *collectionsModel) upgrade(c modelCall) string {
	switch now := m.running(); {
	case now.hash != c.text(1):
		return "!" + scripting.Outdated
	case now.language >= uint32(c.number(0)):
		return "!" + scripting.Version
	case now.hasOldFields:
		return "!" + scripting.Refused
	}
	m.count(featureUpgraded)
	return m.replace(installed{c.text(1), uint32(c.number(0)), false})
}

func (m *collectionsModel) rollback(c modelCall) string {
	now := m.running()
	switch {
	case now.hash != c.text(0):
		return "!" + scripting.Outdated
	case len(m.scripts) == 1:
		return "!" + scripting.NoHistory
	}
	m.count(featureRolledBack)
	m.scripts = m.scripts[:len(m.scripts)-1]
	if m.running().language < now.language {
		m.count(featureDowngraded)
	}
	return succeeded
}

// replace lets a script run, and forgets those that no rollback can return to.
func (m *collectionsModel) replace(next installed) string {
	m.scripts = append(m.scripts[max(0, len(m.scripts)-scripting.MaxPast):], next)
	return succeeded
}
