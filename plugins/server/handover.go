package server

import (
	"context"
	"log/slog"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// handOverAll is handOver for all groups. It transfers them at the same time.
func (p *parts) handOverAll(service core.Service) {
	data := directory.Encode(core.Transfer{User: access.NodeUser})
	var transfers sync.WaitGroup
	for _, r := range p.replicas.Others() {
		transfers.Go(func() { p.transfer(p.node, r.ID(), data, r.Log()) }) // ends with the transfer
	}
	p.handOver(service)
	transfers.Wait()
}

// handOver transfers leadership before this node stops, which saves the cluster an election. It
// returns at once if this node does not lead, and after two election timeouts at the latest.
func (p *parts) handOver(service core.Service) {
	p.transfer(service, core.DefaultGroup, directory.Encode(core.Transfer{}), p.Log)
}

func (p *parts) transfer(service core.Service, g core.GroupID, data []byte, log *slog.Logger) {
	r := core.Request{Group: g, Kind: core.RequestTransfer, Local: true, Data: data}
	once := api.Retry{Timeout: 2 * p.Election}
	if reply, err := new(api.Sender).Do(context.Background(), service, r, once); err == nil {
		log.Info("leadership handed over", "leader", uint64(reply.Leader))
	}
}
