package server

import (
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/internal/outbox"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Service describes an outside service that the script may call; see docs/services.md. Only URL is
// required. Its other fields are Method, Encoding, HeadersFile, SecretFile, CAFile, Timeout and
// Dial.
type Service = outbox.Config

// openServices checks the services and reads their files.
func (c Config) openServices() (map[string]*outbox.Service, error) {
	all := map[string]*outbox.Service{}
	for _, name := range slices.Sorted(maps.Keys(c.Services)) {
		s, err := outbox.NewService(c.Services[name])
		if err != nil {
			return nil, mismatch("Services", "service %s: %w", name, err)
		}
		all[name] = s
	}
	return all, nil
}

// admitAnswer refuses an answer of a service that this node has not received itself. It is a part
// of the leader's check, which every command passes, whatever its API.
func (r *replica) admitAnswer(command []byte) *core.Failure {
	if r.calls == nil || !scripting.IsAnswer(command) || r.calls.Owns(command) {
		return nil
	}
	return &core.Failure{Code: scripting.UnknownCommand,
		Message: "only a node may propose the answer of a service"}
}

// admitServices refuses a push or a rollback to a script with a service that this node could not
// call. It does not know the configuration of the other members; raft-client asks them.
func (r *replica) admitServices(node core.NodeID, command []byte) *core.Failure {
	if r.calls == nil {
		return nil
	}
	if name := r.calls.Lacks(command); name != "" {
		return lacksService(node, name)
	}
	return nil
}

func lacksService(node core.NodeID, name string) *core.Failure {
	return answer.Refusal(scripting.Refused,
		"the script calls the service %s, and the configuration of "+
			"node %d has no [service.%[1]s]", name, node)
}
