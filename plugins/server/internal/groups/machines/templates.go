package machines

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/relay"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// templates reads the scripts and limits of machines, and copies a script to a new machine. It acts
// as the node, so the user needs no right to read or change a script.
type templates struct {
	cluster  *cluster.State
	replicas *replicas.Set
	relay    *relay.Relay
	router   func() core.Service
}

func newTemplates(c Config) *templates {
	return &templates{
		cluster: c.Cluster, replicas: c.Replicas, relay: c.Relay, router: c.Router,
	}
}

// script is the script that a machine runs.
type script struct {
	name      string
	source    scripting.Source // with its modules
	language  uint32
	libraries []core.LibraryStatus
	isFirst   bool       // it has replaced no other
	seen      core.Index // the applied index of the replica that has answered
}

func (s *script) equals(o *script) bool {
	return s.language == o.language && bytes.Equal(s.source.Text, o.source.Text)
}

// withLibraries gives a command the libraries of the script, in place of those of this program.
func (s *script) withLibraries(command []byte) []byte {
	bare, _ := reserved.CutLibraries(command)
	return reserved.WithLibraries(bare, s.libraries)
}

// template is what a new machine gets from the one that it is made like.
type template struct {
	*script
	maxSize    int64 // zero: no limit
	replicas   int
	wanted     int  // directory.Group.Wanted
	growsLater bool // it has the default number of replicas of a cluster of this size
}

// checkLimits refuses a request for more than the template has.
func (t *template) checkLimits(a *asked) error {
	switch {
	case a.Replicas > t.replicas:
		return answer.Refusal(core.CodeForbidden, "user %s may not ask for %d replicas: the template %s "+
			"has %d", a.user, a.Replicas, a.Like, t.replicas)
	case a.MaxSize != nil && t.maxSize != 0 && (*a.MaxSize == 0 || *a.MaxSize > t.maxSize):
		return answer.Refusal(core.CodeForbidden, "user %s may not exceed the size limit of the "+
			"template %s, %d bytes", a.user, a.Like, t.maxSize)
	}
	return nil
}

// read returns a template with all changes that were acknowledged before.
func (ts *templates) read(ctx context.Context, name string) (t template, err error) {
	id, err := ts.find(name)
	if err != nil {
		return t, err
	}
	t.replicas, t.growsLater = placement.DefaultReplicas(len(memberIDs(ts.cluster))), true
	if g := ts.cluster.Directory().Group(id); g != nil {
		t.replicas, t.growsLater = max(len(g.Replicas)-1, 0)|1, g.WantedLater
		t.wanted = g.Wanted
		if placement.LacksOne(g) {
			t.replicas = g.Wanted
		}
	}
	if t.script, err = ts.scriptOf(ctx, id, name); err != nil {
		return t, err
	}
	var s core.GroupStatus
	awaitTrue(ctx, cluster.CatchUpLimit, func() bool {
		s = ts.statusOf(ctx, id)
		return s.AppliedIndex >= t.seen
	})
	t.maxSize = s.MaxSize
	if s.AppliedIndex < t.seen {
		return t, answer.Busy("no replica of machine " + name + " has reported its size limit")
	}
	return t, nil
}

// find returns the group of a template.
func (ts *templates) find(name string) (core.GroupID, error) {
	switch g := ts.cluster.Directory().Live(name); {
	case name == core.DefaultMachine:
		return core.DefaultGroup, nil
	case g == nil && ts.cluster.Directory().Awaited(name) != nil:
		return 0, blocked("the template " + name + " is not restored yet")
	case g == nil:
		return 0, answer.Refusal(directory.CodeNotFound, "there is no machine %s to use as a template",
			name)
	case g.State != directory.Ready:
		return 0, answer.Busy("the template " + name + " is being created")
	default:
		return g.ID, nil
	}
}

// statusOf returns the status of some replica of a group, or the zero value.
func (ts *templates) statusOf(ctx context.Context, id core.GroupID) core.GroupStatus {
	var s core.NodeStatus
	g, r := ts.cluster.Directory().Group(id), ts.replicas.Get(id)
	if r != nil && (g == nil || r.Serves(g)) {
		s = r.Service().Status()
	} else {
		s, _ = ts.relay.Status(ctx, id) // after an error it has no group
	}
	status, _ := s.Group(id)
	return status
}

// scriptOf reads the script of a machine linearizably.
func (ts *templates) scriptOf(ctx context.Context, id core.GroupID, name string) (*script, error) {
	query, _ := scripting.EncodeScript() // it has no arguments that could be refused
	reply, err := ts.send(ctx, core.Request{
		Group: id, Kind: core.RequestQuery, Level: core.Linearizable, Data: query,
	})
	if _, isRefused := errors.AsType[*core.Failure](err); isRefused {
		return nil, answer.Refusal(directory.CodeInvalid, "machine %s has no Lua script: %v", name, err)
	} else if err != nil {
		return nil, answer.Busy(fmt.Sprintf("the script of machine %s cannot be read now: %v", name, err))
	}
	d, err := govalue.Decode[description](reply.Result.Value)
	if err != nil || len(d.Source) == 0 || d.Language == 0 {
		return nil, fmt.Errorf("machine %s has sent a malformed description of its script", name)
	}
	return &script{
		name: d.Name, source: scripting.Source{Name: d.Name + ".lua", Text: d.Source},
		language: d.Language, libraries: d.Libraries, isFirst: len(d.History) == 0, seen: reply.Index,
	}, nil
}

// send sends a request of the node to any group.
func (ts *templates) send(ctx context.Context, r core.Request) (core.Reply, error) {
	r.User = access.NodeUser
	return new(api.Sender).Do(ctx, ts.router(), r,
		api.Retry{NoLeader: true, Busy: true, Reserve: setReserve, Timeout: setTime})
}

// command commits a command of the node in any group.
func (ts *templates) command(ctx context.Context, id core.GroupID, command []byte) error {
	stamp := access.Stamp{Content: access.OfCommand, User: access.NodeUser}
	_, err := ts.send(ctx, core.Request{
		Group: id, Kind: core.RequestStamped, Data: append(stamp.Append(nil), command...),
	})
	return err
}

// scriptsOf reads the script of a machine, and then that of a template.
func (ts *templates) scriptsOf(
	ctx context.Context, g *directory.Group, like string,
) (own, wanted *script, err error) {
	id, err := ts.find(like)
	if err == nil {
		own, err = ts.scriptOf(ctx, g.ID, g.Name)
	}
	if err == nil {
		wanted, err = ts.scriptOf(ctx, id, like)
	}
	return own, wanted, err
}

// checkAlike refuses a machine whose script has another name than that of a template.
func (ts *templates) checkAlike(ctx context.Context, g *directory.Group, like string) error {
	own, wanted, err := ts.scriptsOf(ctx, g, like)
	if err == nil && own.name != wanted.name {
		return answer.Refusal(directory.CodeExists, "machine %s exists, and has another script than %s",
			g.Name, like)
	}
	return err
}

// bringUpToDate gives a new machine the script that its template has now. installed is the script
// that it was created with, or nil if that is not known.
//
// A machine whose script was replaced is left alone. A push has found it, and may not have reached
// the template yet.
func (ts *templates) bringUpToDate(
	ctx context.Context, g *directory.Group, installed *script,
) error {
	id, err := ts.find(g.Like)
	if hasCode(err, directory.CodeNotFound) {
		return nil // the template was dropped, and the machine keeps its last script
	} else if err != nil {
		return err
	}
	wanted, err := ts.scriptOf(ctx, id, g.Like)
	if err != nil || installed != nil && installed.equals(wanted) {
		return err
	}
	own, wanted, err := ts.scriptsOf(ctx, g, g.Like)
	if err != nil || !own.isFirst || own.equals(wanted) {
		return err
	}
	command, err := commandFor(own, wanted)
	if err != nil {
		return err
	}
	err = ts.command(ctx, g.ID, command)
	switch f, isRefused := errors.AsType[*core.Failure](err); {
	case !isRefused:
		return err
	case f.Code == scripting.Outdated: // another request has replaced the script
		return nil
	default:
		return answer.Refusal(scripting.Refused, "machine %s was created with the earlier script of "+
			"its template %s, which has changed meanwhile. The machine refuses the new script: %s",
			g.Name, g.Like, f.Message)
	}
}

// commandFor returns the command that replaces one script by another.
func commandFor(own, wanted *script) ([]byte, error) {
	from := sha256.Sum256(own.source.Text)
	if bytes.Equal(own.source.Text, wanted.source.Text) {
		return scripting.EncodeUpgrade(from, wanted.language)
	}
	command, err := scripting.EncodePushIn(wanted.source, from, wanted.language)
	return wanted.withLibraries(command), err
}
