package server

import (
	"context"
	"log/slog"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// handOverAll is handOver for all groups. It transfers them at the same time, the others
// directly at the node.
func handOverAll(c Config, service, node core.Service, others []*replicas.Replica) {
	data := directory.Encode(core.Transfer{User: access.NodeUser})
	var transfers sync.WaitGroup
	for _, r := range others {
		transfers.Go(func() { transfer(c, node, r.ID(), data, r.Log()) }) // ends with the transfer
	}
	handOver(c, service)
	transfers.Wait()
}

// handOver transfers leadership before this node stops, which saves the cluster an election. It
// returns at once if this node does not lead, and after two election timeouts at the latest.
func handOver(c Config, service core.Service) {
	transfer(c, service, core.DefaultGroup, directory.Encode(core.Transfer{}), c.Log)
}

func transfer(c Config, service core.Service, g core.GroupID, data []byte, log *slog.Logger) {
	r := core.Request{Group: g, Kind: core.RequestTransfer, Local: true, Data: data}
	once := api.Retry{Timeout: 2 * c.Election}
	if reply, err := new(api.Sender).Do(context.Background(), service, r, once); err == nil {
		log.Info("leadership handed over", "leader", uint64(reply.Leader))
	}
}
