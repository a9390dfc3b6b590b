package diagnose

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/trouble"
)

// down detects members that answer neither this client nor the leader.
func down(v *View, r *Replica) *Finding {
	if v.RemoteLeader != nil || v.Leader != nil && r.Member.Alive || v.explained(r, nil) {
		return nil
	}
	f := r.finding(Error, "down", "node %d is down or unreachable", r.ID)
	f.saw("%s", v.describeAbsence(r))
	f.advise(start(r.ID))
	f.adviseIf(when(ifRefuses, []core.NodeID{r.ID}, "it refuses to start"),
		run("raft-client cluster why --data DIR").as(actAskThere).at(r.ID))
	f.adviseIf(disksLost(r.ID), v.startEmpty(r.ID))
	return &f
}

// apiUnreachable detects members that do not answer this client but may run: the leader hears them,
// or the leader does not answer either.
func apiUnreachable(v *View, r *Replica) *Finding {
	text := fmt.Sprintf("node %d participates, but cannot be queried from here", r.ID)
	switch {
	case r == v.RemoteLeader:
		text = fmt.Sprintf("node %d leads, but cannot be queried from here", r.ID)
	case v.RemoteLeader != nil:
		text = fmt.Sprintf("node %d cannot be queried from here; node %d, the leader, knows whether it "+
			"is running",
			r.ID, v.RemoteLeader.ID)
	case v.Leader == nil || !r.Member.Alive || r.Node == nil:
		return nil
	}
	f := r.finding(Warning, "api_unreachable", "%s", text)
	if r.Node == nil {
		f.saw("it was not found at any address derived from %s, its peer address",
			r.Member.Addr)
	} else {
		f.saw("%s: %s", r.Node.Endpoint, r.Node.Error)
	}
	if r.Node != nil && errors.Is(r.Node.Err, trouble.ErrFull) {
		f.advise(do(actFixClients, "close some of its clients, or start it with a higher "+
			"--api-connections").at(r.ID))
		return &f
	}
	f.advise(run("raft-client cluster why --endpoints %d=HOST:PORT", r.ID).as(actAskThere).
		saying("with the address of its --api-listen"))
	return &f
}
