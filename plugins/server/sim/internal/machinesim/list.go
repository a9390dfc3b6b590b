package machinesim

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"

	"github.com/tidelock-raft/tidelock/core"
)

// itemBytes is the length of an item of a list.
const itemBytes = 8

// install is the command that stands for a script. It becomes the first item of a list.
const install = "install."

// list is the state machine of all groups: a command appends an item and returns its position, and
// a query returns all items.
type list struct {
	items []byte
	sum   uint32 // of items
}

// Apply implements core.StateMachine.
func (l *list) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for _, e := range entries {
		dst = append(dst, core.Result{Value: binary.BigEndian.AppendUint64(nil, uint64(len(l.items)))})
		if string(e.Data) != install || len(l.items) == 0 {
			l.items, l.sum = append(l.items, e.Data...), crc32.Update(l.sum, crc32.IEEETable, e.Data)
		}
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
	l.sum = crc32.ChecksumIEEE(l.items)
	return err
}

// Close implements core.StateMachine.
func (l *list) Close() error { return nil }

// Digest implements core.Digester.
func (l *list) Digest() uint64 { return 1<<32 | uint64(l.sum) }

// frozen is the snapshot of a list.
type frozen struct{ *bytes.Reader }

func (frozen) Release() {}
