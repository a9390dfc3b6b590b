package sim

import (
	"bytes"
	_ "embed" // for the machine
	"fmt"
	"strings"
	"testing/fstest"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

//go:embed machines/collections.lua
var collectionsLua []byte

// collectionsIn returns a version of the machine that adds every kind of collection and allow to
// Registers. It needs version 6 of the language.
func collectionsIn(version int, fields ...string) scripting.Source {
	src, _ := scripting.ReadSourceFS(fstest.MapFS{ // never fails: the files are in memory
		"collections.lua": {Data: withVersion(collectionsLua, version, fields...)},
		"registers.lua":   {Data: registersLua},
	}, "collections.lua")
	return src
}

// withVersion returns the text of a machine of version 1 with another version, and further fields.
func withVersion(text []byte, version int, fields ...string) []byte {
	if version == 1 {
		return text
	}
	line := fmt.Appendf(nil, "version = %d, %s --", version, strings.Join(fields, " "))
	return bytes.Replace(text, []byte("version = "), line, 1)
}

// The numbers of keys in the collections. They are small, so that operations collide.
const playerCount, cartCount, articleCount = 6, 3, 3

// collectionKinds holds the operations that the machine of collectionsIn adds to operationKinds.
var collectionKinds = []operationKind{
	{most: 20, always: true, make: func(_ *mix, c *Client) *Operation {
		return c.keyed("award", c.name("p", playerCount), 1+c.w.workload.IntN(3))
	}},
	{most: 4, always: true, make: func(_ *mix, c *Client) *Operation {
		return c.keyed("prune", 1+c.w.workload.IntN(9))
	}},
	{most: 20, always: true, make: func(_ *mix, c *Client) *Operation {
		return c.keyed("fill", c.name("c", cartCount), c.name("a", articleCount),
			1+c.w.workload.IntN(3000))
	}},
	{most: 5, make: func(_ *mix, c *Client) *Operation {
		return c.keyed("move", c.name("c", cartCount), c.name("c", cartCount))
	}},
	{most: 5, make: func(_ *mix, c *Client) *Operation {
		return c.keyed("drop", c.name("c", cartCount))
	}},
	{most: 10, always: true, make: func(_ *mix, c *Client) *Operation { return c.look("board") }},
	{most: 5, always: true, make: func(_ *mix, c *Client) *Operation { return c.look("everyone") }},
	{most: 15, always: true, make: func(_ *mix, c *Client) *Operation {
		return c.look("cart", c.name("c", cartCount))
	}},
	{most: 5, always: true, make: repeatKeyed},
	{most: 3, make: upgradeLanguage},
}

// name draws one of n names.
func (c *Client) name(prefix string, n int) string {
	return fmt.Sprint(prefix, c.w.workload.IntN(n))
}

// maxClientKeys limits the keys of a client, because each stays in all snapshots for an hour.
const maxClientKeys = 12

// keyed returns a command that sometimes has a key. Only commands whose model follows the log get
// one: after a jump of the clock a key may expire early, and a retry is then applied again.
func (c *Client) keyed(name string, args ...any) *Operation {
	mark := c.uniqueValue()
	op := &Operation{Name: name, Args: append(args, mark)}
	if len(c.withKey) < maxClientKeys && c.w.workload.IntN(4) == 0 {
		op.Key, c.withKey = mark, append(c.withKey, op)
	}
	return op
}

// repeatKeyed returns an earlier command of the client with the same key, whatever its fate was.
func repeatKeyed(m *mix, c *Client) *Operation {
	if len(c.withKey) == 0 {
		return m.get(c, core.Linearizable)
	}
	first := c.withKey[c.w.workload.IntN(len(c.withKey))]
	return &Operation{Name: first.Name, Args: first.Args, Key: first.Key}
}

// look returns a query at a random level.
func (c *Client) look(name string, args ...any) *Operation {
	levels := [...]core.ReadLevel{core.Linearizable, core.Linearizable, core.Lease, core.Stale}
	return &Operation{Name: name, Args: args, Query: true,
		Level: levels[c.w.workload.IntN(len(levels))]}
}

// upgradeLanguage returns an upgrade of the running script to the newest version of the language.
// It fails if the script runs in that already.
func upgradeLanguage(m *mix, c *Client) *Operation {
	running, ok := c.running()
	if !ok {
		return failingCommand("nonsense")(m, c)
	}
	data, err := scripting.EncodeUpgrade(running.Hash, scripting.NewestLanguage)
	if err != nil {
		c.w.Fail("workload", "encode an upgrade: %v", err)
	}
	return &Operation{Name: reserved.Upgrade, Args: []any{running.Version}, Data: c.w.seeded(data)}
}
