package machines

import (
	"context"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// directoryPoll is the longest time between two checks of the directory while a request waits.
const directoryPoll = 10 * time.Millisecond

// editor commits changes of the machine directory.
type editor struct {
	node    *node.Node
	cluster *cluster.State
	records *records.Records
}

func newEditor(c Config, n *node.Node) *editor {
	return &editor{node: n, cluster: c.Cluster, records: c.Records}
}

// change commits a change of the directory in the name of a user, and waits until this node has
// applied it, or ctx ends. Errors: the *core.Failure of the directory, and those of core.Reply.
func (ed *editor) change(ctx context.Context, a *asked, c directory.Change) error {
	c.Exact = c.Op == directory.OpDrop
	c.Strict = c.Op == directory.OpCreate || c.Op == directory.OpPlan ||
		c.Op == directory.OpResize || c.Op == directory.OpMove
	stamp := access.Stamp{Content: access.OfDirectory, User: a.user, Checked: a.checked}
	if a.user != "" && c.Op != directory.OpEnable {
		stamp.Note = a.note
	}
	reply, err := new(api.Sender).Do(ctx, ed.node, core.Request{
		Group: core.DefaultGroup, Kind: core.RequestStamped,
		Data: append(stamp.Append(nil), directory.Encode(c)...),
	}, api.Retry{NoLeader: true, Busy: true, Reserve: directoryPoll})
	if err == nil {
		awaitTrue(ctx, cluster.CatchUpLimit,
			func() bool { return ed.cluster.Directory().Index >= reply.Index })
	}
	return err
}

// startHistory commits an empty entry if the cluster has no history, as after an upgrade from
// version 0.1. The leader starts one with that entry. Nodes act on the directory only then.
func (ed *editor) startHistory(ctx context.Context) error {
	hasOne := func() bool { return ed.records.History().ID != 0 }
	if hasOne() {
		return nil
	}
	_, err := new(api.Sender).Do(ctx, ed.node, core.Request{
		Group: core.DefaultGroup, Kind: core.RequestProbe,
	}, api.Retry{NoLeader: true, Busy: true, Timeout: cluster.CatchUpLimit})
	if err != nil {
		return answer.Busy("the cluster has no history yet (" + err.Error() + "); try again")
	}
	awaitTrue(ctx, cluster.CatchUpLimit, hasOne)
	return nil
}

// awaitTrue waits until a condition holds, for a limited time, or until ctx ends.
func awaitTrue(ctx context.Context, limit time.Duration, holds func() bool) {
	end := time.Now().Add(limit)
	for pause := directoryPoll / 10; !holds() && time.Now().Before(end); {
		if sleep.For(ctx, pause) != nil {
			return
		}
		pause = min(2*pause, directoryPoll)
	}
}
