package script

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// keptScript is a script that a machine runs, or has in its history.
type keptScript struct {
	machine    string
	name, hash string
	version    int64
	language   uint32
	index      core.Index // of the entry that has first installed it
	twins      []string   // of a running script: further machines for which its history stands
}

// history is the scripts of a machine, the running one first. Its versions descend.
type history []keptScript

// historyOf reads the answer to scripting.EncodeScript. It leaves out upgrades of the language.
func historyOf(machine string, running answer) (h history) {
	name, _ := running["name"].(string)
	for _, s := range scriptsOf(running) {
		hash, _ := s["hash"].(string)
		at := slices.IndexFunc(h, func(k keptScript) bool { return k.hash == hash })
		if at < 0 {
			at, h = len(h), append(h, keptScript{
				machine: machine, name: name, hash: hash, version: s.number("version"),
				language: uint32(s.number("language")),
			})
		}
		h[at].index = core.Index(s.number("index"))
	}
	return h
}

func (h history) has(hash string) bool {
	return slices.ContainsFunc(h, func(k keptScript) bool { return k.hash == hash })
}

// upTo returns the newest script that is not above a version. There must be one.
func (h history) upTo(version int64) keptScript {
	return h[slices.IndexFunc(h, func(k keptScript) bool { return k.version <= version })]
}

// passes reports whether the versions of h span that of k, and h lacks k.
func (h history) passes(k keptScript) bool {
	return len(h) > 0 && h[0].version >= k.version && h[len(h)-1].version <= k.version &&
		!h.has(k.hash)
}

// archive reads the scripts of other machines for a rollout. It asks for each history once, and
// reads and loads each distinct source once. Its methods may be called concurrently.
type archive struct {
	rollout *rollout
	options connect.Options

	histories memo[history]   // by machine
	matched   memo[[]history] // one value
	outlines  memo[outline]   // by hash
}

func newArchive(o connect.Options, r *rollout) *archive { return &archive{rollout: r, options: o} }

// ask calls do for a machine, which may be the default one.
func (a *archive) ask(machine string, do func(session) error) error {
	o := a.options.OfCluster()
	if f := a.rollout.fleet; f != nil {
		o = f.Options // its clients share connections
	}
	o.NoSession = true
	if machine != "" && machine != core.DefaultMachine {
		o = o.OfMachine(machine)
	}
	return inSession(o, do)
}

// historyOf returns the history of a machine, which is empty if there is no such machine.
func (a *archive) historyOf(ctx context.Context, machine string) (history, error) {
	return a.histories.get(machine, func() (h history, _ error) {
		err := a.ask(machine, func(s session) error {
			running, err := s.running(ctx)
			if err == nil {
				h = historyOf(machine, running)
			}
			return err
		})
		if errors.Is(err, core.ErrNoMachine) {
			err = nil
		}
		return h, err
	})
}

// ofMatched returns the distinct histories of the machines that match the pattern, if there is one.
// A machine that does not answer fails its own check.
func (a *archive) ofMatched(ctx context.Context) []history {
	if a.rollout.fleet == nil {
		return nil
	}
	all, _ := a.matched.get("", func() ([]history, error) {
		machines := a.rollout.fleet.Machines
		all, slots := make([]history, len(machines)), make(chan struct{}, a.rollout.parallel)
		var readers sync.WaitGroup
		for i, m := range machines {
			slots <- struct{}{}
			readers.Go(func() { // ends with its request
				all[i], _ = a.historyOf(ctx, m.Name)
				<-slots
			})
		}
		readers.Wait()
		return distinct(all), nil
	})
	return all
}

// ofTenants returns the histories of machines that were created like a template, one for each
// script above a version that they run. A user who may not list the machines gets none.
func (a *archive) ofTenants(ctx context.Context, template string, above int64) ([]history, error) {
	d, err := a.rollout.directory()
	isTenant := func(g *directory.Group) bool {
		return g.Like == template && g.State == directory.Ready
	}
	if err != nil || !slices.ContainsFunc(d.Groups, isTenant) {
		return nil, nil // templateOf has this error too
	}
	census, err := fleet.Survey(ctx, a.options)
	if err != nil {
		return nil, err
	}
	var all []history
	healths, byLabel := healthsOf(census), map[string]history{}
	for _, g := range d.Groups {
		h := healths[g.ID]
		if !isTenant(g) || h == nil || int64(diagnose.ParseScriptID(h.label).Version) <= above {
			continue
		}
		if first := byLabel[h.label]; len(first) > 0 {
			first[0].twins = append(first[0].twins, g.Name)
			continue
		}
		one, err := a.historyOf(ctx, g.Name)
		if err != nil {
			return all, err
		}
		if len(one) > 0 { // else the machine was dropped meanwhile
			byLabel[h.label] = slices.Clone(one)
			all = append(all, byLabel[h.label])
		}
	}
	return all, nil
}

// distinct leaves out empty histories, and makes twins of those that have the same scripts.
func distinct(all []history) (firsts []history) {
	byKey := map[string]history{}
	for _, h := range all {
		key := ""
		for _, k := range h {
			key += k.hash
		}
		if first := byKey[key]; first != nil {
			first[0].twins = append(first[0].twins, h[0].machine)
		} else if key != "" {
			byKey[key] = slices.Clone(h)
			firsts = append(firsts, byKey[key])
		}
	}
	return firsts
}

// outlineOf returns the functions and the rewrites of a script.
func (a *archive) outlineOf(ctx context.Context, k keptScript) (outline, error) {
	return a.outlines.get(k.hash, func() (outline, error) {
		var source string
		err := a.ask(k.machine, func(s session) (err error) {
			source, err = s.sourceOf(ctx, answer{"hash": k.hash})
			return err
		})
		if err != nil {
			return outline{}, err
		}
		m, err := scripting.New(scripting.Source{Name: k.name + ".lua", Text: []byte(source)},
			scripting.Config{Readers: 1, Language: k.language})
		if err != nil {
			return outline{}, err
		}
		defer m.Close()
		return outline{functions: m.Functions(), rewrites: m.Rewrites()}, nil
	})
}

// templateOf returns the name of the machine that m was created like, or an empty string.
func (r *rollout) templateOf(m *fleet.Machine) (string, error) {
	g, err := r.groupOf(m)
	return g.Like, err
}

// groupOf returns the entry of m in the directory, or a zero Group.
func (r *rollout) groupOf(m *fleet.Machine) (*directory.Group, error) {
	g := m.Group
	if g == nil && m.Name != "" && m.Name != core.DefaultMachine {
		d, err := r.directory()
		if err != nil {
			return new(directory.Group), err
		}
		g = d.Find(m.Name, directory.Ready)
	}
	return cmp.Or(g, new(directory.Group)), nil
}

// isTemplate reports whether a machine is known to be the template of another.
func (r *rollout) isTemplate(name string) bool {
	d, err := r.directory()
	return err == nil && slices.ContainsFunc(d.Groups, func(g *directory.Group) bool {
		return g.Like == name && g.State != directory.Dropped
	})
}

// memo is fleet.Once for each key.
type memo[T any] struct {
	mu    sync.Mutex
	byKey map[string]func() (T, error)
}

func (m *memo[T]) get(key string, ask func() (T, error)) (T, error) {
	m.mu.Lock()
	if m.byKey == nil {
		m.byKey = map[string]func() (T, error){}
	}
	if m.byKey[key] == nil {
		m.byKey[key] = fleet.Once(ask)
	}
	once := m.byKey[key]
	m.mu.Unlock()
	return once()
}
