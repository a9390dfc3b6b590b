package server

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/background"
	"github.com/tidelock-raft/tidelock/scripting"
)

// The option script of the Lua machine only founds a cluster. Every other node gets its script from
// the log, so it starts whatever is wrong with the file. A node with Config.badScript founds none:
//
//	alone, without data  it does not start
//	asked by Init        it refuses
//	with peers           it does not campaign with an empty log, and stops unless a peer has data
//	as a leader          it stops if the log has no script
//
// A node that joins or has a log vets its script only in the last case.

// CheckScript returns why the script of a complete configuration cannot found a cluster. It only
// logs that for a node that joins or has data, and for one with Discovery, which learns from Init
// whether it is the founder.
func (c Config) CheckScript() error { return c.withFirstScript(false).judgeScript(c.mayFound()) }

// mayFound reports whether the node has a fixed id and no data, and does not join a cluster.
func (c Config) mayFound() bool {
	_, err := nodedir.ReadIdentity(c.fs(), c.Dir)
	return err != nil && !c.Join && !c.discovers()
}

// defersVetting reports whether the node joins a cluster or has a log.
func (c Config) defersVetting() bool {
	id, err := nodedir.ReadIdentity(c.fs(), c.Dir)
	return c.Join || err == nil && id.History.ID != 0 && !id.Lost
}

// judgeScript returns badScript if the node needs its script, and otherwise logs it.
func (c Config) judgeScript(isNeeded bool) error {
	if c.badScript == nil || isNeeded {
		return c.badScript
	}
	c.Log.Warn("the local script cannot found a cluster; a node of an existing one does not need it",
		"err", c.badScript)
	return nil
}

// withFirstScript sets badScript, and removes the option script if the file does not load. With
// defersVetting, it only tests the latter.
func (c Config) withFirstScript(defersVetting bool) Config {
	if !c.hasScript() {
		return c
	}
	if !defersVetting {
		src, err := scripting.ReadSource(c.Machine.Options["script"])
		if err == nil {
			err = c.vet(src)
		}
		c.badScript = err
		if err == nil {
			return c
		}
	}
	machine, err := c.openMachine()
	if err == nil {
		err = machine.Close()
	}
	if err != nil {
		c.badScript = err
		return c.withoutScript()
	}
	return c
}

func (c Config) hasScript() bool {
	return c.Machine.Name == defaults.Machine && c.Machine.Options["script"] != ""
}

func (c Config) withoutScript() Config {
	if c.Machine.Name == defaults.Machine {
		c.Machine.Options = maps.Clone(c.Machine.Options)
		delete(c.Machine.Options, "script")
	}
	return c
}

// vet returns why a machine cannot be created with a script.
func (c Config) vet(src scripting.Source) error {
	language := cmp.Or(c.Development.Language, scripting.NewestLanguage)
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if err == nil {
		err = closeAll(scripting.Vet(src, language), m)
	}
	if err != nil {
		return fmt.Errorf("machine %s: %w", c.Machine.Name, err)
	}
	return nil
}

// refuseToFound ends a node with badScript that would have to install it.
func (p *parts) refuseToFound(ctx context.Context, lua *scripting.Machine) {
	c := &p.config
	foundsItself := !c.discovers() && !c.Join && !c.needsInit()
	for waited := 0 * initPeriod; !lua.Ready(); waited += initPeriod {
		g := p.cluster.Group(core.DefaultGroup)
		isUnheard := g.LastIndex == 0 && g.Leader == 0 && p.records.History().ID == 0
		isNew := foundsItself && isUnheard && (waited >= initPatience || len(c.Peers) == 0)
		if isNew || lacksScript(g) && !lua.Ready() {
			p.end(c.badScript)
			return
		}
		if sleep.For(ctx, initPeriod) != nil {
			return
		}
	}
}

// startInstaller lets the node install its script, or refuse to, until stop is called.
func (p *parts) startInstaller(ctx context.Context, service core.Service) (stop func()) {
	machine := p.replicas.Default().Machine()
	c, check := &p.config, p.machines.CheckLibraries
	switch lua, ok := machine.(*scripting.Machine); {
	case ok && c.badScript != nil:
		return background.Go(func(ctx context.Context) { p.refuseToFound(ctx, lua) })
	case ok && c.hasScript() && (c.Join || p.records.History().ID != 0): // see defersVetting
		check = p.vetBefore(check, lua.Local())
	}
	return install(ctx, *c, machine, service, check)
}

// vetBefore extends the last check before an installation: it ends the node if src is refused.
func (p *parts) vetBefore(next checkLibraries, src scripting.Source) checkLibraries {
	vet := sync.OnceValue(func() error { return p.config.vet(src) })
	return func(ctx context.Context, list []core.LibraryStatus) error {
		if err := vet(); err != nil {
			p.end(err)
			<-ctx.Done()
			return err
		}
		return next(ctx, list)
	}
}
