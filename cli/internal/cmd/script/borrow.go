package script

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

// A machine that was created with a version has none before it in its history. A rollback takes the
// text of its target from another machine. The machine itself checks that the migrations of that
// text are the beginning of its own.

// keptScript is a script that a machine runs, or has in its history.
type keptScript struct {
	deploy.Kept
	name, machine string
}

// keptScripts returns the scripts of a machine, the running one first.
func keptScripts(machine string, running *deploy.Running) (all []keptScript) {
	for _, k := range append([]deploy.Kept{running.Kept}, running.History...) {
		all = append(all, keptScript{k, running.Name, machine})
	}
	return all
}

// borrow returns the target for a machine whose scripts end before it, or why there is none.
func (b *rollingBack) borrow(
	ctx context.Context, c *change, oldest keptScript,
) (*keptScript, error) {
	none := func(advice string) error {
		message := "the machine has kept no script for" + b.flags
		if b.flags == "" {
			message = fmt.Sprintf("nothing is kept from before %s v%d sha256:%.12s", oldest.name,
				oldest.Version, oldest.Hash)
		}
		return &core.Failure{Code: scripting.NoHistory, Message: message + advice}
	}
	if lacksOnlyLanguage := b.flags != "" && oldest.Version <= b.version; lacksOnlyLanguage ||
		oldest.Version <= 1 {
		return nil, none("")
	}
	template, err := c.rollout.templateOf(c.machine)
	var ofTemplate []keptScript
	if template != "" {
		ofTemplate, err = b.historyOf(ctx, c, template)
	}
	if err != nil && !core.IsDenied(err) {
		return nil, fmt.Errorf("read the earlier versions from the template: %w", err)
	}
	found := b.lend(oldest, ofTemplate)
	if found == nil && c.rollout.fleet != nil {
		var matched [][]keptScript
		for _, m := range c.rollout.fleet.Machines {
			history, _ := b.historyOf(ctx, c, m.Name) // its own line has the error
			matched = append(matched, history)
		}
		found = b.lend(oldest, matched...)
	}
	switch {
	case found != nil || ctx.Err() != nil:
		return found, ctx.Err()
	case err != nil:
		return nil, none(", and its template cannot be read: " + exit.BodyOf(err).Message)
	case template != "":
		return nil, none(fmt.Sprintf(", nor has its template %s; push a mended version", template))
	}
	return nil, none("; use a pattern that also matches a machine with the earlier version, or push " +
		"a mended version")
}

// lend returns the target that histories show for a machine whose oldest script is given, or nil.
// That is the highest target that has preceded this script. A machine that has gone back already
// no longer shows that, so its script counts only if it has the very version that is wanted. If two
// texts have the version, there is no target.
func (b *rollingBack) lend(oldest keptScript, histories ...[]keptScript) *keptScript {
	var found []*keptScript
	for _, h := range histories {
		if at := slices.IndexFunc(h, func(s keptScript) bool { return s.Hash == oldest.Hash }); at >= 0 {
			h = slices.DeleteFunc(slices.Clone(h[at:]), func(s keptScript) bool {
				return s.Version == oldest.Version
			})
		} else {
			h = slices.DeleteFunc(slices.Clone(h), func(s keptScript) bool {
				return s.name != oldest.name || s.Version != min(b.version, oldest.Version-1)
			})
		}
		if target := b.targetIn(h); target != nil {
			found = append(found, target)
		}
	}
	if found == nil {
		return nil
	}
	best := slices.MaxFunc(found, func(x, y *keptScript) int { return x.Version - y.Version })
	if slices.ContainsFunc(found, func(s *keptScript) bool {
		return s.Version == best.Version && s.Hash != best.Hash
	}) {
		return nil
	}
	return best
}

// historyOf returns the scripts of a machine as of the first time that the rollback has read them.
// A machine that is dropped has none.
func (b *rollingBack) historyOf(ctx context.Context, c *change, name string) ([]keptScript, error) {
	return b.histories.get(name, func() ([]keptScript, error) {
		running, err := runningOn(ctx, c.options.OfMachine(name))
		if errors.Is(err, core.ErrNoMachine) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		return keptScripts(name, running), nil
	})
}

// templateOf returns the name of the machine that m was created like, or an empty string.
func (r *rollout) templateOf(m *fleet.Machine) (string, error) {
	g := m.Group
	if g == nil && m.Name != "" && m.Name != core.DefaultMachine {
		d, err := r.directory()
		if err != nil {
			return "", err
		}
		g = d.Find(m.Name, directory.Ready)
	}
	return cmp.Or(g, new(directory.Group)).Like, nil
}

// sourceOf returns the source of a script, which the machine of c or another one has. It holds no
// lock while it reads, because a silent machine would hold up all.
func (b *rollingBack) sourceOf(
	ctx context.Context, c *change, k *keptScript,
) (src scripting.Source, err error) {
	if known, ok := b.sources.Load(k.Hash); ok {
		return known.(scripting.Source), nil
	}
	s := c.session
	if k.machine != c.machine.Name {
		if s.Session, err = c.options.OfMachine(k.machine).Open(); err != nil {
			return src, err
		}
		defer s.Close()
	}
	if src, err = s.sourceOf(ctx, k); err == nil {
		b.sources.Store(k.Hash, src)
	}
	return src, err
}

// memo is fleet.Once for each key.
type memo[T any] struct{ byKey sync.Map }

func (m *memo[T]) get(key string, ask func() (T, error)) (T, error) {
	once, _ := m.byKey.LoadOrStore(key, fleet.Once(ask))
	return once.(func() (T, error))()
}
