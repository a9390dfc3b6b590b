package machines

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// checkGrants refuses a raise of the feature level that would take a right from end users. Issuers
// are not replicated, and a member may have one that the others lack, so it asks every member.
func (o *Operations) checkGrants(ctx context.Context, c core.Change) error {
	if c.Level < core.LevelStrictGrants {
		return nil
	}
	if err := o.cluster.CatchUp(ctx); err != nil {
		return err
	}
	p := o.replicas.Default().Access().Policy
	isLoose := func(name string) bool { return len(p.LooseGrants(name)) > 0 }
	if !slices.ContainsFunc(p.Users(), func(u *access.User) bool { return isLoose(u.Name) }) {
		return nil
	}
	for _, id := range memberIDs(o.cluster) {
		issuers, ok := o.issuersOf(ctx, id)
		if !ok {
			return o.explainSilence(ctx, c, id)
		}
		if at := slices.IndexFunc(issuers, isLoose); at >= 0 {
			return answer.Refusal(codeUnsafe, "at feature level %d, the end users of %s would lose "+
				"topics or machines that no grant names for them; tidelock cluster why lists the "+
				"commands that confirm or replace each such grant", core.LevelStrictGrants, issuers[at])
		}
	}
	return nil
}

// issuersOf returns the names of the issuers of a member, and whether it has answered.
func (o *Operations) issuersOf(ctx context.Context, id core.NodeID) (names []string, ok bool) {
	if id == o.id {
		return o.issuers, true
	}
	ctx, cancel := context.WithTimeout(ctx, factsTime)
	defer cancel()
	data, err := o.relay.Call(ctx, id, callIssuers, nil)
	ok = err == nil && json.Unmarshal(data, &names) == nil
	return names, ok
}

// explainSilence returns the refusal of a raise for which a member has not named its issuers. The
// leader knows whether that member is down or runs an earlier version, so it is asked for a plan.
func (o *Operations) explainSilence(ctx context.Context, c core.Change, id core.NodeID) error {
	c.Plan = true
	plan := core.Request{Group: core.DefaultGroup, Kind: core.RequestChange, Data: directory.Encode(c)}
	reply, _ := new(api.Sender).Do(ctx, o.replicas.Default().Service(), plan, api.Retry{})
	if f := reply.Result.Failure; f != nil && f.Code == directory.CodeInvalid {
		return f
	}
	return answer.Refusal(directory.CodeInvalid, "node %d has not told node %d its issuers; "+
		"tidelock cluster why shows whether it answers", id, o.id)
}
