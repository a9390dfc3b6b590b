package sim

import (
	_ "embed" // for the machine
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

//go:embed machines/application.lua
var applicationLua string

// applicationIn returns a version of the machine with indexes, conversions and outside calls, for a
// version of the language. It needs version 7, and VotesOfDisks.
func applicationIn(version int, language uint32) scripting.Source {
	edits := []string{"version = 1\n", fmt.Sprintf("version = %d\n", version)}
	if language >= ledgerLanguage {
		edits = append(edits, "convert = { rows = convert }",
			"migrations = migrations(), limits = { steps = 20000000 }") // for rowsToFill
	}
	text := strings.NewReplacer(edits...).Replace(applicationLua)
	return scripting.Source{Name: "application.lua", Text: []byte(text)}
}

// applicationLanguage is the first version of the language in which applicationIn runs.
const applicationLanguage = 7

// The rows of the machine. A step of a build or a conversion takes stepRows, so each has two.
const stepRows, filledRows = 1000, 1040

// rowsToFill returns the number of rows with which the map begins. A migration converts filledRows
// within its entry, so some worlds have enough for a conversion in steps.
func (o Options) rowsToFill() int {
	if o.Language >= ledgerLanguage && o.Seed%8 == 0 {
		return deploy.MaxInEntry + 40
	}
	return filledRows
}

// maxBallast bounds the padding of a write, in bytes. A node takes a snapshot only after entries as
// large as the last one.
const maxBallast = 2000

// applicationKinds holds the operations on the machine of applicationIn.
var applicationKinds = []operationKind{
	{most: 20, always: true, make: writeRow},
	{most: 4, always: true, make: func(_ *mix, c *Client) *Operation {
		return c.command("remove", c.rowKey())
	}},
	{most: 10, always: true, make: func(_ *mix, c *Client) *Operation {
		return c.command("move", c.rowKey(), c.rowKey())
	}},
	{most: 10, make: func(_ *mix, c *Client) *Operation {
		return c.command("regroup", c.rowKey(), c.group())
	}},
	{most: 15, always: true, make: func(_ *mix, c *Client) *Operation {
		return c.command("order", 1+c.w.workload.IntN(3), c.w.workload.IntN(8) > 0)
	}},
	{most: 15, always: true, make: func(_ *mix, c *Client) *Operation {
		return c.look("row", c.rowKey())
	}},
	{most: 10, always: true, make: func(_ *mix, c *Client) *Operation {
		return c.look("group", c.group(), c.w.workload.IntN(2) == 0)
	}},
}

// applicationWorkload draws operations on the machine of applicationIn. It fills the map first, and
// changes the script about once a second, however fast the clients are.
func applicationWorkload(w *World) func(c *Client) *Operation {
	m, isFilled, nextChange := drawMix(w.workload, applicationKinds), false, w.now
	return func(c *Client) *Operation {
		isFilled = isFilled || c.last != nil && c.last.Fate == Acked
		if !isFilled {
			return c.command("fill", w.Options.rowsToFill())
		}
		if running, ok := c.running(); ok && w.now >= nextChange {
			nextChange = w.now + core.Instant(w.workload.Int64N(int64(5*Second/2)))
			return c.changeScript(running)
		}
		return m.next(c)
	}
}

// command returns a command whose last argument makes it unique.
func (c *Client) command(name string, args ...any) *Operation {
	return &Operation{Name: name, Args: append(args, c.uniqueValue())}
}

// rowKey draws a key at the beginning of the map, or around the end of the first step.
func (c *Client) rowKey() int {
	if rng := c.w.workload; rng.IntN(3) > 0 {
		return stepRows - 2 + rng.IntN(16)
	}
	return 1 + c.w.workload.IntN(6)
}

// group draws the value of an indexed field.
func (c *Client) group() int { return c.w.workload.IntN(3) }

// writeRow returns a write. Some rows have the field of the unique index, and a few cannot be
// converted.
func writeRow(_ *mix, c *Client) *Operation {
	rng := c.w.workload
	row := map[string]any{"g": c.group(), "n": c.group(), "c": rng.IntN(100)}
	if rng.IntN(5) == 0 {
		row["u"] = rng.IntN(4)
	}
	if rng.IntN(60) == 0 {
		row["p"] = true
	}
	mark := c.uniqueValue() + strings.Repeat(" ", rng.IntN(maxBallast))
	return &Operation{Name: "write", Args: []any{c.rowKey(), row, mark}}
}

// changeScript returns one of the commands of a push or a rollback, in any order.
func (c *Client) changeScript(running scripting.Identity) *Operation {
	rng := c.w.workload
	next := applicationIn(running.Version+1+rng.IntN(5)/4, running.Language)
	var data []byte
	var err error
	switch n := rng.IntN(12); {
	case n < 4:
		data, err = scripting.EncodePrepare(next, running.Hash)
	case n < 5:
		data, err = scripting.EncodePrepare(scripting.Source{}, running.Hash)
	case n < 6:
		data, err = scripting.EncodeCancel()
	case n < 10:
		data, err = scripting.EncodePush(next, running.Hash)
	case n < 11 && running.Language >= ledgerLanguage && running.Version > 3:
		data, err = scripting.Change{ // to a version with the same indexes, which may never have run
			IsRollback: true, Source: applicationIn(running.Version-3, running.Language),
			Language: running.Language, Replaces: running.Hash,
		}.Command()
		data = c.w.seeded(data)
	default:
		data, err = scripting.EncodeRollback(running.Hash)
	}
	if err != nil {
		c.w.Fail("workload", "encode a change of the script: %v", err)
	}
	return &Operation{Name: decodeCall(data, "", nil).name, Args: []any{running.Version}, Data: data}
}
