package server

import (
	"context"
	"encoding/json"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// handOver transfers leadership before this node stops, which saves the cluster an election. It
// returns at once if this node does not lead, and after two election timeouts at the latest.
func (p *parts) handOver(service core.Service) {
	data, err := json.Marshal(core.Transfer{})
	if err != nil {
		panic(err) // cannot fail: the type has only numbers
	}
	r := core.Request{Group: core.DefaultGroup, Kind: core.RequestTransfer, Local: true, Data: data}
	once := api.Retry{Timeout: 2 * p.Election}
	if reply, err := new(api.Sender).Do(context.Background(), service, r, once); err == nil {
		p.Log.Info("leadership handed over", "leader", uint64(reply.Leader))
	}
}
