package script

import (
	"context"
	"io"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// upgrading is the operation of an upgrade. The machines may run different scripts.
type upgrading struct {
	language uint32 // the newest that the cluster has

	mu       sync.Mutex
	warnings map[any]string // of the source, by its hash
}

// upgrade makes the machines of o run their scripts in the newest version of the language or, with
// Plan, tries that.
func upgrade(ctx context.Context, o UpgradeOptions, r *rollout) error {
	r.isPlan, r.needsScript = o.Plan, true
	u := &upgrading{language: o.ScriptLanguage(ctx), warnings: map[any]string{}}
	return r.run(ctx, o.Options, func() (operation, error) { return u, nil })
}

func (u *upgrading) isDone(running answer) bool {
	return running.number("language") >= int64(u.language)
}

func (u *upgrading) nothingToDo(answer) string {
	return "the script already runs in the newest version"
}

func (u *upgrading) check(ctx context.Context, c *change, _ *fleet.Machine, running answer) error {
	c.src, c.language = sourceOf(running), u.language
	if f := scripting.RefuseUpgrade(c.src, c.language); f != nil {
		return &refusal{f}
	}
	if err := scripting.Vet(c.src, c.language); err != nil {
		return &refusal{&core.Failure{Code: scripting.Refused, Message: "the script has errors in the " +
			"new version of the language; push a version without them:\n" + err.Error()}}
	}
	if err := c.checkUpgradedRows(ctx); err != nil {
		return err
	}
	u.warnOfSource(c, running["hash"])
	return c.warnOfLosses(ctx)
}

func (u *upgrading) plan(
	ctx context.Context, c *change, _ *fleet.Machine, _ answer,
) (answer, error) {
	data, err := scripting.EncodeUpgradePlan(u.language)
	return c.try(ctx, data, err)
}

// warnOfSource is change.warnOfSource, but checks each distinct source once.
func (u *upgrading) warnOfSource(c *change, hash any) {
	u.mu.Lock()
	defer u.mu.Unlock()
	var isKnown bool
	if c.checked, isKnown = u.warnings[hash]; isKnown {
		_, _ = io.WriteString(c.options.Err, c.checked) // like every warning
		return
	}
	c.warnOfSource()
	u.warnings[hash] = c.checked
}

func (u *upgrading) apply(ctx context.Context, c *change) (answer, error) {
	running, err := c.running(ctx)
	if err != nil {
		return nil, err
	}
	from, err := running.hash("hash")
	if err != nil {
		return nil, err
	}
	data, err := scripting.EncodeUpgrade(from, u.language)
	installed, err := c.command(ctx, data, err)
	if err != nil {
		return nil, &refusal{err}
	}
	installed["language"] = u.language
	return installed, nil
}

func (u *upgrading) undo() (flag, field string) { return "--to-language", "language" }
