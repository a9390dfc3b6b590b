package machines

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// A replica stops at a script with a library that its program lacks; see scripting.ErrLibrary. So
// replicas never differ. The checks in this file keep them from stopping, unless a program is
// replaced afterwards.

// librariesTime bounds the questions about libraries. It is below the 2 s of a client's second
// attempt, because the third would not end within the default timeout of tidelock.
const librariesTime = 1500 * time.Millisecond

// NeedsMembers reports whether a command may load a script that all members must be ready for: one
// with webhooks, or with libraries that are not built in.
func NeedsMembers(command []byte) bool {
	trial, _ := scripting.TrialOfWebhooks(command)
	return trial != nil || needsLibraries(command)
}

func needsLibraries(command []byte) bool {
	_, list := reserved.CutLibraries(command)
	return list != nil || reserved.LoadsPrevious(command)
}

// SubmitScript passes on a request with a command that NeedsMembers, if they have what its script
// needs. Otherwise it answers the request.
func (o *Operations) SubmitScript(r core.Request, command []byte, submit func(core.Request)) {
	o.tasks.run(r, func(ctx context.Context) {
		var libraries error
		var asking sync.WaitGroup
		if needsLibraries(command) { // both checks wait for a silent member; see librariesTime
			asking.Go(func() { libraries = o.scripts.checkScript(ctx, r, command) }) // ends with ctx
		}
		webhooks := o.scripts.checkWebhooksAfter(ctx, r, command)
		asking.Wait()
		if err := cmp.Or(libraries, webhooks); err != nil {
			answer.With(&r, nil, err)
			return
		}
		submit(r)
	})
}

// CheckLibraries returns a *core.Failure unless all members answer that they have some libraries.
func (o *Operations) CheckLibraries(ctx context.Context, list []core.LibraryStatus) error {
	return o.scripts.checkLibraries(ctx, list)
}

// scriptChecker checks that the members have the libraries and webhooks that a script needs.
type scriptChecker struct {
	id             core.NodeID
	webhooks       map[string]access.Machines // of this node
	unsignedRoutes bool

	cluster   *cluster.State
	replicas  *replicas.Set
	router    func() core.Service
	inventory *inventory
}

func newScriptChecker(c Config, in *inventory) *scriptChecker {
	return &scriptChecker{
		id: c.Node, webhooks: c.Webhooks, unsignedRoutes: c.UnsignedRoutes,
		cluster: c.Cluster, replicas: c.Replicas, router: c.Router, inventory: in,
	}
}

// checkScript asks the members for the libraries of a command. One may be silent if the running
// script has them all. So a command that is repeated after a crash gets its first result.
func (sc *scriptChecker) checkScript(ctx context.Context, r core.Request, command []byte) error {
	script := sync.OnceValues(func() ([]byte, error) { return sc.describeScript(ctx, r) })
	_, list := reserved.CutLibraries(command)
	if list == nil {
		described, err := script()
		if err != nil {
			return err
		}
		list = previousLibraries(described, command)
	}
	lacking, silent := sc.askLibraries(ctx, presentIDs(sc.cluster), list)
	if lacking != nil || silent == nil {
		return lacking
	}
	described, err := script()
	running := runningLibraries(described)
	if err == nil && slices.ContainsFunc(list, func(l core.LibraryStatus) bool {
		return !slices.Contains(running, l)
	}) {
		return silent
	}
	return err
}

// describeScript returns the answer of the machine of a request to reserved.Script, or nil if it
// has no script.
func (sc *scriptChecker) describeScript(ctx context.Context, r core.Request) ([]byte, error) {
	query, _ := scripting.EncodeScript() // it has no arguments that could be refused
	described, err := sc.queryFor(ctx, r, query)
	if f, ok := errors.AsType[*core.Failure](err); ok &&
		(f.Code == scripting.NoScript || f.Code == scripting.UnknownQuery) {
		return nil, nil
	}
	return described, err
}

// queryFor sends a query about a script to the machine of a request that is held back.
func (sc *scriptChecker) queryFor(
	ctx context.Context, r core.Request, query []byte,
) ([]byte, error) {
	r.Kind, r.Level, r.Data = core.RequestQuery, core.Linearizable, query
	reply, err := new(api.Sender).Do(ctx, sc.router(), r, api.Retry{})
	if ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) {
		return nil, answer.Busy("timed out before the libraries and webhooks of the script were known")
	}
	return reply.Result.Value, err
}

// checkLibraries implements Operations.CheckLibraries.
func (sc *scriptChecker) checkLibraries(ctx context.Context, list []core.LibraryStatus) error {
	return cmp.Or(sc.askLibraries(ctx, presentIDs(sc.cluster), list))
}

// askLibraries asks nodes for their libraries, and those that do not answer once more. It returns
// a refusal if one lacks a library of the list, and another if one is silent.
func (sc *scriptChecker) askLibraries(
	ctx context.Context, ids []core.NodeID, list []core.LibraryStatus,
) (lacking, silent error) {
	if len(list) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, librariesTime)
	defer cancel()
	ids = slices.Sorted(slices.Values(ids))
	for range 2 {
		offers := sc.inventory.factsOf(ctx, ids).Offers
		for _, id := range ids {
			if offer, ok := offers[id]; ok && lacksLibrary(id, offer, list) != nil {
				return lacksLibrary(id, offer, list), nil
			}
		}
		ids = slices.DeleteFunc(ids, func(id core.NodeID) bool { _, ok := offers[id]; return ok })
		if len(ids) == 0 {
			return nil, nil
		}
	}
	return nil, answer.Refusal(scripting.Refused, "the script uses the library %s v%d, and node %d "+
		"has not answered whether it has it; start or remove the node", list[0].Name, list[0].Version,
		ids[0])
}

// LacksLibrary returns the refusal of a script with a library that a node does not have.
func LacksLibrary(id core.NodeID, name string, version int) *core.Failure {
	return answer.Refusal(scripting.Refused, "the script uses the library %s v%d, which the binary "+
		"of node %d lacks; restart the node with a binary that has it, as in a rolling upgrade",
		name, version, id)
}

// lacksLibrary returns the refusal for the first library of a list that a node lacks, or nil.
func lacksLibrary(id core.NodeID, offer placement.Offer, list []core.LibraryStatus) *core.Failure {
	for _, want := range list {
		at := slices.IndexFunc(offer.Libraries, func(l core.LibraryStatus) bool {
			return l.Name == want.Name && l.Version == want.Version
		})
		switch {
		case at < 0:
			return LacksLibrary(id, want.Name, want.Version)
		case offer.Libraries[at].Hash != want.Hash:
			return answer.Refusal(scripting.Refused, "the script uses the library %s v%d with the hash %s, "+
				"but the binary of node %d has it with the hash %s; a changed library needs a new version",
				want.Name, want.Version, want.Hash, id, offer.Libraries[at].Hash)
		}
	}
	return nil
}

// checkVoters refuses a change that gives a vote to a node which may lack a library of the default
// machine: that node would count towards the majority, and then stop. Only members can be asked, so
// a new node must be a learner first.
func (sc *scriptChecker) checkVoters(ctx context.Context, c core.Change) error {
	list := replicas.LibrariesOf(sc.replicas.Default().Machine())
	if len(list) == 0 || c.Force {
		return nil
	}
	var promoted []core.NodeID
	for _, s := range c.Steps {
		switch isMember := slices.Contains(memberIDs(sc.cluster), s.Node); {
		case s.Op == core.ChangeAdd && !s.Learner && !isMember:
			return answer.Refusal(scripting.Refused, "the script or an earlier version uses the library "+
				"%s v%d, and only a member can be asked whether it has it; add node %d with --learner, "+
				"start it, and then run tidelock cluster promote %[3]d",
				list[0].Name, list[0].Version, s.Node)
		case s.Op == core.ChangePromote && isMember:
			promoted = append(promoted, s.Node)
		case s.Op == core.ChangeReplace && slices.Contains(memberIDs(sc.cluster), s.By):
			promoted = append(promoted, s.By)
		}
	}
	return cmp.Or(sc.askLibraries(ctx, promoted, list))
}
