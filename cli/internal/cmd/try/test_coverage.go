package try

import (
	"context"
	"io"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// coverage says which statements in the functions of a machine have run.
type coverage struct {
	Statements int            `json:"statements"`
	Covered    int            `json:"covered"`
	Missed     []luatest.Line `json:"missed"`
}

// covered runs the tests of a file, and reports their coverage.
func (r *reporter) covered(ctx context.Context, o TestOptions, f *luatest.File) error {
	f.Profile = new(lua.Profile)
	before := len(r.rows)
	if err := r.tests(ctx, o, f); err != nil || len(r.rows) == before {
		return err
	}
	c := &coverage{Missed: []luatest.Line{}}
	for _, l := range f.Lines(f.Profile) {
		c.Statements, c.Covered = c.Statements+l.Statements, c.Covered+l.Statements-l.Missed
		if l.Missed > 0 {
			c.Missed = append(c.Missed, l)
		}
	}
	r.rows[len(r.rows)-1].Coverage = c
	if r.quiet {
		return nil
	}
	_, err := io.WriteString(r.out, c.text(f.Machine.Name))
	return err
}

func (c *coverage) text(script string) string {
	percent := 100
	if c.Statements > 0 {
		percent = 100 * c.Covered / c.Statements
	}
	var b strings.Builder
	quote.Fprintf(&b, "cover %s: %d%%, %d of %d statements\n", script, percent, c.Covered,
		c.Statements)
	for _, l := range c.Missed {
		state := "not run"
		if l.Missed < l.Statements {
			state = "partly run"
		}
		quote.Fprintf(&b, "      %s:%d: %s: %.100s\n", l.File, l.Line, state, l.Text)
	}
	return b.String()
}
