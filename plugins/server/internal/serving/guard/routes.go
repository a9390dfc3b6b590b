package guard

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// A machine believes that the node has checked the signature of a reserved.Route. So the guard
// accepts that call only from the service that Routes returns, and stamps such a command with
// access.NodeUser even while access control is off. The leader refuses one without that stamp.

// Routes returns the service for the port of routes. The Claims of a request name its account, if
// it has one: see access.AccountOf and visitors.go.
func (g *Guard) Routes() core.Service { return routes{g} }

type routes struct{ *Guard }

// Submit implements core.Service.
func (s routes) Submit(requests []core.Request) {
	b := s.newBatch()
	for i := range requests {
		r := &requests[i]
		b.add(&call{guard: s.Guard, request: *r, isTrusted: true, mayRoute: true, sender: r.Claims})
	}
	b.submit()
}

// isRoute reports whether a request without a stamp is reserved.Route for a script.
func (g *Guard) isRoute(group core.GroupID, kind core.RequestKind, data []byte) bool {
	if kind == core.RequestSession || kind == core.RequestKeyed {
		_, data, _ = session.Decode(data)
	}
	hasNames := g.config.Machine.Namer != nil || isOther(group)
	return isForMachine(kind) && hasNames && reserved.IsRoute(data)
}

// AdmitRoute returns why a leader must keep a reserved.Route out of the log, or nil.
func (g *Guard) AdmitRoute(group core.GroupID, kind core.RequestKind, data []byte) *core.Failure {
	if inner, content := g.Unstamped(kind, data); !g.isRoute(group, inner, content) {
		return nil
	}
	if kind == core.RequestStamped {
		if s, _, _ := g.config.State().Policy.DecodeStamp(data); s.User == access.NodeUser {
			return nil
		}
	}
	return routeRefusal(core.RequestCommand)
}

// routeRefusal has the code of a name that the script lacks.
func routeRefusal(kind core.RequestKind) *core.Failure {
	f := &core.Failure{Code: scripting.UnknownCommand,
		Message: "only a node may send " + reserved.Route + "; use the port for routes"}
	if kind == core.RequestQuery {
		f.Code = scripting.UnknownQuery
	}
	return f
}
