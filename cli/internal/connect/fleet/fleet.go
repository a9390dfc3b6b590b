// Package fleet runs a command on the machines that match a pattern, and reports where each stands.
// It knows no command: a command passes the work for one machine to Fleet.Run.
//
// The cost for one machine does not depend on the number of machines. The directory is read once,
// and again only by Refresh and after failures. The clients of all machines share connections.
//
// Read next: run.go for the work, report.go for the output.
package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	creationWait = time.Minute            // bounds the wait for machines that are being created
	surveyTime   = 10 * time.Second       // the least timeout of a survey
	creationPoll = 200 * time.Millisecond // between two reads of the directory meanwhile
)

// Fleet is the machines that match Options.Pattern. A pattern never matches core.DefaultMachine,
// which is not in the directory. Its methods are for one goroutine.
type Fleet struct {
	// Options are those of the cluster.
	Options connect.Options
	// Machines are those that Refresh has found, in natural order.
	Machines []*Machine
	// Directory is the one that Refresh has read last.
	Directory *directory.Directory

	except    []string // see LeaveOut
	clients   *clients
	templates map[string]bool // the machines that others were created like
	meter     *progress.Meter
	hasRun    bool  // Run was called
	width     int   // of the longest name
	printed   int   // the number of Machines whose lines are written
	outErr    error // the first error of these writes

	recent struct { // the newest read of the directory after a failure; see isDropped
		lock      Lock
		begun     time.Time
		directory *directory.Directory
		hasFailed bool
	}
}

// With lists the machines that match o.Pattern, calls do, and then prints a line for each machine
// and a summary. With awaits, it first waits for the machines that are being created; otherwise it
// leaves them out. It reports all errors. do returns those that belong to no machine.
func With(ctx context.Context, o connect.Options, awaits bool, do func(*Fleet) error) error {
	f := &Fleet{Options: o, clients: newClients(o.Connect), meter: progress.New(o.Err)}
	defer f.clients.close()
	f.recent.lock = NewLock()
	f.Options.Connect = f.clients.connect
	if _, err := f.Refresh(ctx, awaits); err != nil {
		return o.Report(err, 0)
	}
	if len(f.Machines) == 0 {
		return o.Report(&core.Failure{Code: "no_machine", Message: fmt.Sprintf("no machine matches %s; "+
			"tidelock machine list shows the machines", quote.Shell(o.Pattern))}, 0)
	}
	err := do(f)
	if err != nil && !f.hasRun {
		return o.Report(err, 0)
	}
	return f.finish(ctx, err)
}

// Matches reports whether the pattern matches the name of a machine that is not left out.
func (f *Fleet) Matches(name string) bool {
	return name != core.DefaultMachine && access.Machines{f.Options.Pattern}.Has(name) &&
		(len(f.except) == 0 || !access.Machines(f.except).Has(name))
}

// IsTemplate reports whether any machine was created like m.
func (f *Fleet) IsTemplate(m *Machine) bool { return f.templates[m.Name] }

// OtherTemplates returns the templates of the machines, as far as the pattern does not match them.
func (f *Fleet) OtherTemplates() []string {
	names := map[string]bool{}
	for _, m := range f.Machines {
		if like := m.Group.Like; like != "" && !f.Matches(like) {
			names[like] = true
		}
	}
	return slices.SortedFunc(maps.Keys(names), diagnose.CompareNames)
}

// Refresh reads the directory, and returns the machines that it adds to Machines. These replace
// earlier machines of their names. With awaits, it waits for the matching machines that are being
// created at the first read; one that takes longer than creationWait is added as Failed.
func (f *Fleet) Refresh(ctx context.Context, awaits bool) (added []*Machine, err error) {
	d, err := f.list(ctx)
	var late []*directory.Group
	if err == nil && awaits {
		d, late, err = f.awaitCreations(ctx, d)
	}
	if err != nil {
		return nil, err
	}
	byName := map[string]*Machine{}
	for _, m := range f.Machines {
		byName[m.Name] = m
	}
	f.Directory, f.templates = d, map[string]bool{}
	for _, g := range d.Groups {
		f.templates[g.Like] = true
		m := byName[g.Name]
		isKnown := m != nil && m.Group.ID == g.ID && m.Group.State == g.State && m.State != Dropped
		if g.State == directory.Ready && f.Matches(g.Name) && !isKnown {
			byName[g.Name] = &Machine{Name: g.Name, Group: g, State: Pending}
			added = append(added, byName[g.Name])
		}
	}
	for _, g := range late {
		byName[g.Name] = &Machine{Name: g.Name, Group: g, State: Failed, Err: &core.Failure{
			Code: "pending", Message: fmt.Sprintf("the machine is still being created after %v",
				creationWait),
		}}
	}
	inOrder := func(a, b *Machine) int { return diagnose.CompareNames(a.Name, b.Name) }
	f.Machines = slices.SortedFunc(maps.Values(byName), inOrder)
	for _, m := range f.Machines {
		f.width = max(f.width, len(m.Name))
	}
	slices.SortFunc(added, inOrder)
	return added, nil
}

// awaitCreations reads the directory until the matching creations of d have ended. It returns the
// last directory, and the creations that have not ended within creationWait.
func (f *Fleet) awaitCreations(
	ctx context.Context, d *directory.Directory,
) (_ *directory.Directory, late []*directory.Group, err error) {
	awaited := map[core.GroupID]bool{}
	for _, g := range d.Groups {
		awaited[g.Creation()] = awaited[g.Creation()] || g.State == directory.Creating
	}
	for end := time.Now().Add(creationWait); ; {
		late = slices.DeleteFunc(slices.Clone(d.Groups), func(g *directory.Group) bool {
			return g.State != directory.Creating || !awaited[g.Creation()] || !f.Matches(g.Name)
		})
		if len(late) == 0 || time.Now().After(end) {
			return d, late, nil
		}
		if err = sleep.For(ctx, creationPoll); err == nil {
			d, err = f.list(ctx)
		}
		if err != nil {
			return nil, nil, err
		}
	}
}

// List reads the directory of the cluster of o.
func List(ctx context.Context, o connect.Options) (*directory.Directory, error) {
	f := &Fleet{Options: o, clients: newClients(o.OfCluster().Connect)}
	defer f.clients.close()
	return f.list(ctx)
}

// list reads the directory.
func (f *Fleet) list(ctx context.Context) (*directory.Directory, error) {
	c, err := f.cluster(f.Options.Timeout)
	if err != nil {
		return nil, err
	}
	d := new(directory.Directory)
	return d, ask(ctx, c, directory.Request{Verb: directory.List}, d)
}

// cluster returns a client for the directory.
func (f *Fleet) cluster(timeout time.Duration) (connect.Client, error) {
	o := f.Options
	return f.clients.shared(client.Config{
		Endpoints: o.Addresses(), Timeout: timeout, Cluster: o.Cluster,
	})
}

// ask sends a request to the directory, and decodes the reply.
func ask(ctx context.Context, c connect.Client, r directory.Request, into any) error {
	reply, err := c.Do(ctx, client.Request{
		Kind: core.RequestDirectory, Data: directory.Encode(r),
	})
	if err != nil {
		return err
	}
	if err := json.Unmarshal(reply.Value, into); err != nil {
		return fmt.Errorf("decode the list of machines from %s: %w", reply.Endpoint, err)
	}
	return nil
}

// isDropped reports whether the drop of a machine explains an error. A request that meets a drop
// can fail in many ways, so the directory decides. Concurrent failures share one read of it.
func (f *Fleet) isDropped(ctx context.Context, m *Machine, err error) bool {
	if errors.Is(err, core.ErrNoMachine) {
		return true
	}
	if _, isAnswer := errors.AsType[*core.Failure](err); isAnswer || ctx.Err() != nil {
		return false
	}
	failed, r := time.Now(), &f.recent
	defer r.lock.Hold()()
	if !r.hasFailed && !r.begun.After(failed) {
		r.begun = time.Now()
		r.directory, err = f.list(ctx)
		r.hasFailed = err != nil // further reads would only delay the report
	}
	if r.hasFailed {
		return false
	}
	g := r.directory.Group(m.Group.ID)
	return (g == nil || g.State == directory.Dropped) &&
		r.directory.Find(m.Name, directory.Ready) == nil
}
