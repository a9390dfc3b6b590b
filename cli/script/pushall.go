package script

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/fleet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// pushing is the operation of a push. Everything that depends only on the source is computed once.
type pushing struct {
	src       scripting.Source
	hash      string
	language  uint32   // of the cluster, so that all machines get the same
	functions []string // see addNotRun; nil unless the command only plans
	checked   string   // see change
	isBuiltIn bool
	forces    bool
	nodes     func() ([]diagnose.Node, error) // of the cluster, asked at most once
}

// pushAll pushes a file to the machines that match the pattern or, with Plan, tries it.
func pushAll(
	ctx context.Context, o PushOptions, r *rollout, src scripting.Source, force bool,
) error {
	r.isPlan, r.waits, r.waitLimit = o.Plan, o.Wait, o.waitLimit
	r.command = "raft-client script push " + quote.Path(o.File)
	return r.run(ctx, o.Options, func(cluster session) (_ operation, err error) {
		p := &pushing{src: src, hash: hashOf(src), isBuiltIn: isBuiltIn(o.File, src), forces: force}
		p.nodes = fleet.Once(func() ([]diagnose.Node, error) { return o.AskAll(ctx) })
		if p.language, err = cluster.language(ctx); err != nil {
			return nil, err
		}
		functions, err := cluster.load(ctx, src, p.language)
		if err != nil {
			return nil, err
		}
		if o.Plan {
			p.functions = functions
		}
		c := change{src: src, options: o.Options}
		c.warnOfSource()
		p.checked = c.checked
		return p, nil
	})
}

// hashOf returns the hash of a source as a machine reports it.
func hashOf(src scripting.Source) string { return fmt.Sprintf("%x", sha256.Sum256(src.Text)) }

func (p *pushing) isDone(running answer) bool { return running["hash"] == p.hash }

func (p *pushing) plan(
	ctx context.Context, c *change, m *fleet.Machine, running answer,
) (answer, error) {
	c.src, c.language, c.checked = p.src, p.language, p.checked
	c.checkServices = func(services []string) error { return p.checkServices(c.options, m, services) }
	c.keepsBuilds = slices.ContainsFunc(running.list("builds"), func(b answer) bool {
		return b["target"] == p.hash // a push of this source was killed
	})
	if p.isBuiltIn && !p.forces {
		if _, err := c.checkSuccession(ctx, c.options, p.src, p.language); err != nil {
			return nil, err
		}
	}
	report, err := c.plan(ctx)
	if err != nil {
		return nil, &refusal{err}
	}
	if report["name"] != running["name"] && !p.forces { // a pattern that is too wide
		return nil, &refusal{&core.Failure{Code: scripting.Refused, Message: fmt.Sprintf("the machine "+
			"runs %v, not %v; as it has stored no row, --force replaces that script", running["name"],
			report["name"])}}
	}
	addNotRun(c.options, report, slices.Clone(p.functions))
	return report, nil
}

func (p *pushing) apply(ctx context.Context, c *change) (answer, error) {
	c.src, c.language, c.isPlanned = p.src, p.language, true
	installed, err := c.push(ctx)
	if err != nil {
		return nil, &refusal{err}
	}
	return installed, nil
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
