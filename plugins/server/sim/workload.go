package sim

import (
	"bytes"
	_ "embed" // for the machine that clients use
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

//go:embed machines/registers.lua
var registersLua []byte

// Registers returns the default machine of simulated clients. It has values, counters, short lists,
// and commands that fail in different ways.
func Registers() scripting.Source {
	return scripting.Source{Name: "registers.lua", Text: registersLua}
}

// registers reports whether the machine is one that registerModel describes.
func (w *World) registers() bool {
	return w.Options.Script == nil || w.hasCollections || bytes.Equal(w.source.Text, registersLua)
}

// DefaultWorkload draws operations on Registers. The mix of keys and operations is drawn once for
// each world. If Draw has chosen the machine with collections, it draws operations on these too;
// the machines with outside calls, with timers and with routes have their own operations.
func DefaultWorkload(w *World) func(c *Client) *Operation {
	if w.application != nil {
		return applicationWorkload(w)
	}
	if w.Options.hasTimers() {
		return timersWorkload(w)
	}
	if w.Options.hasRoutes() {
		return routesWorkload(w)
	}
	kinds := operationKinds
	if w.hasCollections {
		kinds = slices.Concat(kinds, collectionKinds)
	}
	m := drawMix(w.workload, kinds)
	return func(c *Client) *Operation { return m.next(c) }
}

// mix determines the operations of a world.
type mix struct {
	keys    int     // number of keys of each sort
	hot     float64 // probability that an operation uses the first key
	session bool    // commands are part of sessions
	kinds   []operationKind
	weights []int // of kinds
	sum     int
}

// operationKind is a kind of operation. Its weight is drawn up to most. Unless always is set, half
// of the worlds do not have the kind.
type operationKind struct {
	most   int
	always bool
	make   func(m *mix, c *Client) *Operation
}

// operationKinds holds all kinds of operation. The first letter of a key is its sort. Each sort has
// its own kinds of operation, so counters stay numbers, and most registers have only reads and
// writes.
var operationKinds = []operationKind{
	{most: 40, always: true, make: func(m *mix, c *Client) *Operation {
		return &Operation{Name: "put", Args: []any{m.key(c, "ard"), c.uniqueValue()}}
	}},
	{most: 40, always: true, make: func(m *mix, c *Client) *Operation {
		return m.get(c, core.Linearizable)
	}},
	{most: 20, make: func(m *mix, c *Client) *Operation {
		return m.get(c, core.Stale)
	}},
	{most: 30, make: func(m *mix, c *Client) *Operation { return m.get(c, core.Lease) }},
	{most: 20, make: func(m *mix, c *Client) *Operation { return m.get(c, core.Bounded) }},
	{most: 20, make: func(m *mix, c *Client) *Operation {
		key := m.key(c, "ad")
		return &Operation{Name: "cas", Args: []any{key, c.seen[key], c.uniqueValue()}}
	}},
	{most: 10, make: func(m *mix, c *Client) *Operation {
		return &Operation{Name: "del", Args: []any{m.key(c, "d"), c.uniqueValue()}}
	}},
	{most: 20, make: func(m *mix, c *Client) *Operation {
		args := []any{m.key(c, "c"), 1 + c.w.workload.IntN(9), c.uniqueValue()}
		return &Operation{Name: "incr", Args: args}
	}},
	{most: 20, make: func(m *mix, c *Client) *Operation {
		return &Operation{Name: "append", Args: []any{m.key(c, "l"), c.uniqueValue()}}
	}},
	{most: 3, make: failingCommand("spin")}, {most: 3, make: failingCommand("swell")},
	{most: 5, make: failingCommand("stumble")}, {most: 3, make: failingCommand("nonsense")},
	{most: 1, make: func(_ *mix, c *Client) *Operation {
		return &Operation{Name: "spin", Query: true, Level: core.Stale}
	}},
	{most: 5, make: func(_ *mix, c *Client) *Operation {
		return &Operation{Name: "shout", Args: []any{1 + c.w.workload.IntN(20), c.uniqueValue()}}
	}},
	{most: 5, make: func(_ *mix, c *Client) *Operation {
		return &Operation{Name: "later", Args: []any{c.w.workload.IntN(2000), c.uniqueValue()}}
	}},
	{most: 2, make: push}, {most: 1, make: rollback},
}

func drawMix(rng *rand.Rand, kinds []operationKind) *mix {
	m := &mix{keys: 1 + rng.IntN(6), hot: rng.Float64() * rng.Float64(),
		session: rng.IntN(2) == 0, kinds: kinds}
	for _, a := range kinds {
		weight := 0
		if a.always || rng.IntN(2) == 0 {
			weight = 1 + rng.IntN(a.most)
		}
		m.weights = append(m.weights, weight)
		m.sum += weight
	}
	return m
}

// next draws an operation. Often it repeats the last one on another host if that was refused or has
// an unknown outcome.
func (m *mix) next(c *Client) *Operation {
	rng := c.w.workload
	last := c.last
	if last != nil && last.Fate > Acked && !m.session && !c.again && rng.IntN(2) == 0 {
		c.again = true
		return &Operation{Name: last.Name, Args: last.Args, Data: last.Data, Query: last.Query,
			Level: last.Level, AtLeast: last.AtLeast, MaxStale: last.MaxStale, Key: last.Key}
	}
	c.again = false
	n, i := rng.IntN(m.sum), 0
	for n >= m.weights[i] {
		n -= m.weights[i]
		i++
	}
	op := m.kinds[i].make(m, c)
	if m.session {
		return c.InSession(op)
	}
	return op
}

// key draws a key of one of the sorts.
func (m *mix) key(c *Client, sorts string) string {
	rng, n := c.w.workload, 0
	if rng.Float64() >= m.hot {
		n = rng.IntN(m.keys)
	}
	return fmt.Sprintf("%c%d", sorts[rng.IntN(len(sorts))], n)
}

// get returns a read of a register. Some reads require an index that the client has seen, and a few
// a later one.
func (m *mix) get(c *Client, level core.ReadLevel) *Operation {
	op := &Operation{Name: "get", Args: []any{m.key(c, "arcdl")}, Query: true, Level: level}
	rng := c.w.workload
	if level == core.Bounded {
		op.MaxStale = core.Instant(rng.Int64N(int64(2 * Second)))
	}
	if c.newest > 0 && rng.IntN(4) == 0 {
		op.AtLeast = c.newest + core.Index(rng.IntN(2)*rng.IntN(4))
	}
	return op
}

// failingCommand returns a command that has no effect.
func failingCommand(name string) func(*mix, *Client) *Operation {
	return func(_ *mix, c *Client) *Operation {
		return &Operation{Name: name, Args: []any{c.uniqueValue()}}
	}
}

// ledgerLanguage is the first version of the language whose scripts list their migrations.
const ledgerLanguage = 13

// The fields by which later versions of Registers and of collectionsIn change the data.
const (
	oldFields = "migrate = function(from) life:set(life:get() + from) end, " +
		"rollback = function(to) life:set(life:get() - to) end,"
	listField = "migrations = (function(list) " +
		"local function negate() life:set(0 - (life:get() or 0)) end " +
		"for i = 1, %d do list[#list + 1] = " +
		"{ name = 'm' .. i, migrate = negate, rollback = negate } end return list end)({ %s }),"
	maxListed = 20
)

// push returns an upgrade to the next version of the running script. Every other version asks for
// the oldest language, which keeps the one that runs, and the others for a later one.
func push(m *mix, c *Client) *Operation {
	running, ok := c.running()
	if !ok {
		return failingCommand("nonsense")(m, c)
	}
	language := uint32(scripting.OldestLanguage)
	if running.Version%2 == 1 {
		const later = scripting.NewestLanguage - scripting.OldestLanguage
		language += 1 + uint32((c.w.Options.Seed+uint64(running.Version/2))%later)
	}
	version, fields := running.Version+1, ""
	if max(language, running.Language) >= ledgerLanguage {
		start := ""
		if running.Language < ledgerLanguage { // it may have oldFields
			start = fmt.Sprintf("{ name = 'start', since = %d }", running.Version)
		}
		language, fields = ledgerLanguage, fmt.Sprintf(listField, min(version/2, maxListed), start)
	} else if c.w.Options.Votes != VotesOfDisks { // or the feature level refuses them
		fields = oldFields
	}
	src := Registers()
	src.Text = withVersion(src.Text, version, fields)
	if c.w.hasCollections {
		src = collectionsIn(version, fields)
	}
	data, err := scripting.EncodePushIn(src, running.Hash, language)
	if err != nil {
		c.w.Fail("workload", "encode a script: %v", err)
	}
	return &Operation{Name: reserved.Push, Args: []any{version}, Data: c.w.seeded(data)}
}

// rollback returns a rollback of the running script.
func rollback(m *mix, c *Client) *Operation {
	running, ok := c.running()
	if !ok {
		return failingCommand("nonsense")(m, c)
	}
	data, err := scripting.EncodeRollback(running.Hash)
	if err != nil {
		c.w.Fail("workload", "encode a rollback: %v", err)
	}
	return &Operation{Name: reserved.Rollback, Args: []any{running.Version}, Data: data}
}

// running returns the script of a random host.
func (c *Client) running() (id scripting.Identity, ok bool) {
	h := c.w.Hosts[c.w.workload.IntN(len(c.w.Hosts))]
	isOurs := c.w.registers() || c.w.application != nil || c.w.Options.hasTimers() ||
		c.w.Options.hasRoutes()
	if !h.Up() || !isOurs || !h.Machine.Ready() {
		return id, false
	}
	return h.Machine.Running()
}
