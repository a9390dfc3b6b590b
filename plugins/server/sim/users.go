package sim

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// guest is the user to whom machines/collections.lua forbids some commands.
const guest = "guest"

// users are the users of a world with access control.
var users = [...]string{"ann", "bo", guest}

// userOf returns the user of a client. It is always the same, because a session has one user.
func (w *World) userOf(client int) string {
	return users[(w.Options.Seed+uint64(client))%uint64(len(users))]
}

// enableAccess adds the users and turns access control on. All are admins, because roles are
// checked by the servers of real nodes, which the simulator does not have.
func (w *World) enableAccess() error {
	for _, name := range users {
		add := access.Change{Op: access.AddUser, User: name, Grants: []access.Grant{{Role: access.Admin}}}
		if _, err := w.changeAccess(add); err != nil {
			return err
		}
	}
	var err error
	w.policy, err = w.changeAccess(access.Change{Op: access.Enable})
	return err
}

// changeAccess sends a change to the leader until one is applied, and returns its index.
func (w *World) changeAccess(change access.Change) (core.Index, error) {
	stamp := access.Stamp{Content: access.OfChange, User: access.NodeUser, Note: change.String()}
	data := append(stamp.Append(nil), access.Encode(change)...)
	caller, again := &accessCaller{}, w.now
	err := w.Until(Minute, fmt.Sprintf("answer to %v", &change), func() bool {
		if leader := w.Leader(); caller.index == 0 && leader != nil && w.now >= again {
			again = w.now + Second
			leader.Submit(core.Request{Group: core.DefaultGroup, Kind: core.RequestStamped, Data: data,
				Caller: caller})
		}
		return caller.index != 0
	})
	if f := caller.failure; f != nil && f.Code != access.CodeExists {
		w.Fail("workload", "%v: %v", &change, f)
	}
	return caller.index, err
}

// accessCaller receives the result of a change of access control.
type accessCaller struct {
	index   core.Index // zero: there is no result yet
	failure *core.Failure
}

// Replied implements core.Caller.
func (c *accessCaller) Replied(_ uint64, r core.Reply) {
	if r.Err == nil {
		c.index, c.failure = r.Index, r.Result.Failure
	}
}

// stamped returns a request with the stamp of a user, as the server of a real node makes it.
func (w *World) stamped(q core.Request, user, claims string) core.Request {
	q.User, q.Claims = user, claims
	if user == "" || q.Kind == core.RequestQuery {
		return q
	}
	stamp := access.Stamp{Content: access.OfSession, Checked: w.policy, User: user, Claims: claims}
	if q.Kind == core.RequestCommand {
		stamp.Content = access.OfCommand
	}
	q.Kind, q.Data = core.RequestStamped, append(stamp.Append(nil), q.Data...)
	return q
}
