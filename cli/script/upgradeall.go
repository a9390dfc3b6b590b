package script

import (
	"context"
	"io"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/fleet"
	"github.com/tidelock-raft/tidelock/scripting"
)

// upgrading is the operation of an upgrade. The machines may run different scripts.
type upgrading struct {
	language uint32 // the newest that the cluster has

	mu       sync.Mutex
	warnings map[any]string // of the source, by its hash
}

// upgradeAll upgrades the machines that match the pattern or, with Plan, tries that.
func upgradeAll(ctx context.Context, o UpgradeOptions, r *rollout) error {
	r.isPlan = o.Plan
	return r.run(ctx, o.Options, func(cluster session) (operation, error) {
		language, err := cluster.language(ctx)
		if err != nil {
			return nil, err
		}
		if language == scripting.OldestLanguage {
			return nil, withExitCode(&refusal{cluster.upgradeFirst(ctx)})
		}
		warnOfOlderLanguage(o.Err, language)
		return &upgrading{language: language, warnings: map[any]string{}}, nil
	})
}

func (u *upgrading) isDone(running answer) bool {
	return running.number("language") >= int64(u.language)
}

func (u *upgrading) plan(
	ctx context.Context, c *change, _ *fleet.Machine, running answer,
) (answer, error) {
	c.src, c.language = sourceOf(running), u.language
	u.warnOfSource(c, running["hash"])
	if err := c.warnOfLosses(ctx); err != nil {
		return nil, err
	}
	data, err := scripting.EncodeUpgradePlan(u.language)
	return c.try(ctx, c.src, u.language, data, err)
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
