package connect

import (
	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Drop has the rule of the commands that drop timers or requests by name. The name stands for the
// held ones. The pending ones are work that would succeed, so they take a plan and --confirm.
type Drop struct {
	Noun string // what is dropped, in the singular
	By   string // the flag that takes the name
}

// Flags returns the flags that choose what is dropped.
func (d Drop) Flags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{
			Name: d.By, Usage: "drop the held " + d.Noun + "s of the " + d.By + " with this `NAME`",
		},
		&cli.BoolFlag{Name: "held", DisableDefaultText: true,
			Usage: "with --pending, drop the held " + d.Noun + "s too"},
		&cli.BoolFlag{Name: "pending", DisableDefaultText: true,
			Usage: "with --" + d.By + ", print a plan to drop the pending " + d.Noun + "s instead"},
		&cli.BoolFlag{Name: "confirm", DisableDefaultText: true, Usage: "carry out that plan"},
	}
}

// Parse checks the flags, and reports whether they ask for a plan. The error is exit.ErrUsage.
func (d Drop) Parse(c *cli.Context) (isPlan bool, _ error) {
	hasName := c.String(d.By) != ""
	for _, state := range []string{"held", "pending", "skipped"} {
		if c.Bool(state) && !hasName {
			return false, exit.Usagef("--%s needs --%s", state, d.By)
		}
	}
	switch {
	case hasName == c.Args().Present():
		return false, exit.Usagef("give either the ids of %ss or --%s NAME", d.Noun, d.By)
	case c.Bool("confirm") && !c.Bool("pending"):
		return false, exit.Usagef("--confirm needs --pending")
	}
	return c.Bool("pending") && !c.Bool("confirm"), nil
}

// EndPlan says how to carry out the plan that was printed.
func (d Drop) EndPlan(o Options) {
	quote.Fprintf(o.Err, "nothing was dropped; to drop these %ss, add --confirm\n", d.Noun)
}

// NoteKept says how many pending ones a drop has left, if any.
func (d Drop) NoteKept(o Options, pending int) {
	if pending > 0 {
		quote.Fprintf(o.Err, "kept %s; for a plan to drop pending ones, add --pending\n",
			english.Plural(pending, "pending "+d.Noun, ""))
	}
}
