package machinesim

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

func defaultGroup(g core.GroupID) bool  { return g == core.DefaultGroup }
func machineGroups(g core.GroupID) bool { return g != core.DefaultGroup }

// Send implements core.Transport. Each message has its own frame and fate.
func (p *process) Send(to core.Addr, messages []core.Message) {
	id, ok := virtual.HostAt(to)
	if !ok || !p.IsRunning() {
		return
	}
	w, recoveries := p.w, p.w.recoveries // one takes longer than any message
	for _, m := range messages {
		if m.Kind == core.MsgAppend {
			w.ledger(m.Group).leads(p.id, m.Term, m.Commit)
		}
		w.Transmit(p.id, id, m, func(arrived []core.Message) {
			if receiver := w.host(id).process; receiver != nil && w.recoveries == recoveries {
				receiver.hear(p.id, &m)
				receiver.Deliver(arrived)
			}
		})
	}
}

// Close implements core.Transport.
func (p *process) Close() error { return nil }
