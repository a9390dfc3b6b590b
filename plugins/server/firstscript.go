package server

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/background"
	"github.com/tidelock-raft/tidelock/scripting"
)

// The option script of the Lua machine only founds a cluster. Every other node gets its script from
// the log, so it starts whatever is wrong with the file. A node with Config.badScript founds none:
//
//	alone, without data  it does not start
//	asked by Init        it refuses
//	with peers           it does not campaign with an empty log, and stops unless a peer has data
//	as a leader          it stops if the log has no script

// CheckScript returns why the script of a complete configuration cannot found a cluster. It only
// logs that for a node that joins or has data, and for one with Discovery, which learns from Init
// whether it is the founder.
func (c Config) CheckScript() error { return c.withFirstScript().judgeScript(c.mayFound()) }

// mayFound reports whether the node has a fixed id and no data, and does not join a cluster.
func (c Config) mayFound() bool {
	_, err := nodedir.ReadIdentity(c.fs(), c.Dir)
	return err != nil && !c.Join && !c.discovers()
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

// withFirstScript sets badScript, and removes the option script if the file does not load.
func (c Config) withFirstScript() Config {
	if c.Machine.Name != defaults.Machine || c.Machine.Options["script"] == "" {
		return c
	}
	machine, err := c.openMachine()
	if err != nil {
		c.badScript = err
		return c.withoutScript()
	}
	lua := machine.(*scripting.Machine) // as package scripting registers it
	language := cmp.Or(c.Development.Language, scripting.NewestLanguage)
	if err := closeAll(vet(lua.Local(), language), lua); err != nil {
		c.badScript = fmt.Errorf("machine %s: %w", c.Machine.Name, err)
	}
	return c
}

func (c Config) withoutScript() Config {
	if c.Machine.Name == defaults.Machine {
		c.Machine.Options = maps.Clone(c.Machine.Options)
		delete(c.Machine.Options, "script")
	}
	return c
}

// vet returns why a machine cannot be created with a script.
func vet(src scripting.Source, language uint32) error {
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if err != nil {
		return err
	}
	return closeAll(scripting.Vet(src, language), m)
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
	if lua, ok := machine.(*scripting.Machine); ok && p.config.badScript != nil {
		return background.Go(func(ctx context.Context) { p.refuseToFound(ctx, lua) })
	}
	return install(ctx, p.config, machine, service, p.machines.CheckLibraries)
}
