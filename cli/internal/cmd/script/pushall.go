package script

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// pushing is the operation of a push. Everything that depends only on the source is computed once.
type pushing struct {
	src       scripting.Source
	isBuiltIn bool
	forces    bool
	isStrict  bool // see gate
	pauses    bool // likewise

	// Set by run:
	outline
	rollout  *rollout
	noted    *sync.Map // has the names of the machines whose plans have set change.hasMigratedNote
	hash     string
	language uint32                          // see PushOptions.Language
	checked  string                          // see change
	nodes    func() ([]diagnose.Node, error) // of the cluster, asked at most once
	archive  *archive

	hasWrites bool // the gate has announced some
}

// run pushes the source to the machines of o or, with Plan, tries it.
func (p *pushing) run(ctx context.Context, o PushOptions, r *rollout) error {
	p.noted = new(sync.Map)
	r.isPlan, r.waits, r.waitLimit = o.Plan, o.Wait, o.waitLimit
	r.command = "tidelock script push " + quote.Path(o.File)
	p.rollout, p.hash = r, hashOf(p.src)
	p.nodes = fleet.Once(func() ([]diagnose.Node, error) { return o.AskAll(ctx) })
	p.archive = newArchive(o.Options, r)
	p.language = o.Language
	if p.language == 0 {
		p.language = o.ScriptLanguage(ctx)
	}
	return r.run(ctx, o.Options, func() (_ operation, err error) {
		if p.outline, err = outlineOf(p.src, p.language); err != nil {
			return nil, exit.Mark(err, exit.ErrRefused)
		}
		if err := scriptfile.Vet(p.src, p.language); err != nil {
			return nil, err
		}
		c := change{src: p.src, options: o.Options, language: p.language}
		c.warnOfSource()
		p.checked = c.checked
		return p, nil
	})
}

// hashOf returns the hash of a source as a machine reports it.
func hashOf(src scripting.Source) string { return fmt.Sprintf("%x", sha256.Sum256(src.Text)) }

func (p *pushing) isDone(running answer) bool {
	return running["hash"] == p.hash && (p.rollout.isRepeatable || p.isBuiltIn && !p.forces)
}

func (p *pushing) nothingToDo(answer) string { return "the newest version is already running" }

func (p *pushing) check(ctx context.Context, c *change, m *fleet.Machine, running answer) error {
	c.src, c.language, c.checked = p.src, p.language, p.checked
	if p.isBuiltIn && !p.forces {
		if err := c.checkSuccession(ctx, running); err != nil {
			return err
		}
	}
	if err := p.checkReplacement(ctx, c, m, running); err != nil {
		return err
	}
	return p.checkSkips(ctx, c, m, running)
}

// checkReplacement refuses a script of another name or an earlier version where that is likely a
// mistake. The cluster allows both on a machine that has stored no row, such as a template.
func (p *pushing) checkReplacement(
	ctx context.Context, c *change, m *fleet.Machine, running answer,
) error {
	isEarlier := running["name"] == p.name && p.version < running.number("version")
	if isSuccessor := running["name"] == p.name && !isEarlier; isSuccessor || p.forces {
		return nil
	}
	what := "the machine"
	if !p.rollout.keepsNames {
		d, err := p.rollout.directory()
		switch {
		case err != nil && running == nil: // nothing suggests another name
			return nil
		case core.IsDenied(err):
			c.remark("this user may not list the machines, so the push cannot tell whether it gives a " +
				"template a script of another name or an earlier version")
			return nil
		case err != nil:
			return err
		case !slices.ContainsFunc(d.Groups, func(g *directory.Group) bool {
			return g.Like == cmp.Or(m.Name, core.DefaultMachine) && g.State != directory.Dropped
		}):
			return nil
		case running == nil:
			c.remark("this user may not read the script of the template, so the push cannot compare " +
				"the names of the scripts")
			return nil
		}
		what = "other machines are created like this one, which"
	}
	report, err := c.tryPush(ctx, p.src, p.language) // the cluster's refusal comes first
	if err != nil && p.name != "" {
		return p.refused(ctx, c, err)
	}
	runs := fmt.Sprintf("%v, not %v", running["name"], report["name"])
	if isEarlier {
		runs = fmt.Sprintf("version %d, which is newer than %d", running.number("version"), p.version)
	} else if err != nil || report["name"] == running["name"] { // only the cluster can load the script
		return nil
	}
	return &refusal{&core.Failure{Code: scripting.Refused, Message: fmt.Sprintf("%s runs %s; as it "+
		"has stored no row, --force replaces that script", what, runs)}}
}

func (p *pushing) plan(
	ctx context.Context, c *change, m *fleet.Machine, running answer,
) (answer, error) {
	if m.Group != nil {
		c.checkServices = func(names []string) error { return p.checkServices(c.options, m, names) }
	}
	c.keepsBuilds = p.rollout.isRepeatable && slices.ContainsFunc(running.list("builds"),
		func(b answer) bool { return b["target"] == p.hash }) // a push of this source was killed
	report, err := c.plan(ctx)
	if c.hasMigratedNote {
		p.noted.Store(c.options.OnMachine, true)
	}
	if err == nil && p.rollout.isPlan {
		addNotRun(c.options, report, slices.Clone(p.functions))
	}
	if err == nil {
		err = c.addWrites(report)
	}
	return report, p.refused(ctx, c, err)
}

func (p *pushing) apply(ctx context.Context, c *change) (answer, error) {
	c.src, c.language = p.src, p.language
	installed, err := c.push(ctx, func() error { return p.gateByName(ctx, c) })
	_, wasNotedInPlan := p.noted.Load(c.options.OnMachine)
	if isNoted := wasNotedInPlan || c.hasMigratedNote; isNoted && err == nil {
		c.acceptMigrated(ctx)
	}
	return installed, p.refused(ctx, c, err)
}

// refused returns the error of a plan or a push, if any, as a refusal with its remedy.
func (p *pushing) refused(ctx context.Context, c *change, err error) error {
	if err == nil {
		return nil
	}
	return &refusal{c.withRemedy(ctx, p.src, err)}
}

func (p *pushing) undo() (flag, field string) { return "--to", "version" }

// checkServices is the function of that name with one status of each node for all machines.
func (p *pushing) checkServices(o connect.Options, m *fleet.Machine, services []string) error {
	nodes, err := p.nodes()
	if err != nil {
		return err
	}
	for _, id := range m.Group.Replicas {
		at := slices.IndexFunc(nodes, func(n diagnose.Node) bool { return n.ID == id && n.Err == nil })
		if at < 0 {
			warnOfSilentNode(o, id)
			continue
		}
		for _, name := range services {
			if status := nodes[at].Status; !connect.Serves(status, name, m.Name) {
				return lacksService(status, id, name)
			}
		}
	}
	return nil
}
