package rostersim

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/tidelock-raft/tidelock/core"
)

// list is the state machine: a command appends an item and returns its position, and a query
// returns all items.
type list struct{ items []byte }

// Apply implements core.StateMachine.
func (l *list) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for _, e := range entries {
		dst = append(dst, core.Result{Value: binary.BigEndian.AppendUint64(nil, uint64(len(l.items)))})
		l.items = append(l.items, e.Data...)
	}
	return dst, nil
}

// Query implements core.StateMachine.
func (l *list) Query([]byte) core.Result { return core.Result{Value: l.items} }

// Snapshot implements core.StateMachine.
func (l *list) Snapshot() (core.Snapshot, error) { return frozen{bytes.NewReader(l.items)}, nil }

// Restore implements core.StateMachine.
func (l *list) Restore(r io.Reader) (err error) {
	l.items, err = io.ReadAll(r)
	return err
}

// Close implements core.StateMachine.
func (l *list) Close() error { return nil }

// frozen is the snapshot of a list.
type frozen struct{ *bytes.Reader }

// Release implements core.Snapshot.
func (frozen) Release() {}

// write is an acknowledged item, and where the list has it.
type write struct {
	at   int
	item []byte
}

// write appends a new item through any node that serves clients.
func (w *world) write() {
	serving := w.where(func(h *host) bool { return h.runs() && !h.volume.isForming })
	if len(serving) == 0 {
		return
	}
	item := binary.BigEndian.AppendUint64(nil, w.Rand.Uint64())
	r := core.Request{Kind: core.RequestCommand, Data: item}
	serving[0].process.submit(r, func(reply core.Reply, ok bool) {
		if ok {
			w.acknowledge(write{int(binary.BigEndian.Uint64(reply.Result.Value)), item})
		}
	})
}

// checkWrites reads the list through a node, and checks that it has all acknowledged writes.
func (p *process) checkWrites(done func(ok bool)) {
	known := p.w.acknowledged
	r := core.Request{Kind: core.RequestQuery, Level: core.Linearizable, Data: []byte("all")}
	p.submit(r, func(reply core.Reply, ok bool) {
		items := reply.Result.Value
		for _, wr := range known {
			if ok && (wr.at > len(items) || !bytes.HasPrefix(items[wr.at:], wr.item)) {
				p.w.Fail(ruleWrites, "%v lacks the write %x at %d", p.host, wr.item, wr.at)
			}
		}
		done(ok)
	})
}
