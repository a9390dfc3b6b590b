package gomachine

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/core"
)

// A snapshot is
//
//	"tidelock go 1 "   format
//	name, "\n"         of the machine
//	8 bytes            the checksum of the state, big-endian
//	the rest           the state in MessagePack; the pairs of maps and structs ascend by their bytes
const format = "tidelock go 1 "

// flush encodes the state, if it has changed.
func (m *machine) flush() error {
	if len(m.journal) == 0 {
		return nil
	}
	if err := m.save(); err != nil {
		return fmt.Errorf("encode state of machine %s: %w", m.description.Name, err)
	}
	return nil
}

func (m *machine) save() error {
	saved, err := m.codec.Encode(m.state)
	if err != nil {
		return err
	}
	m.growth.add(m.journal, len(saved)-len(m.saved))
	m.saved, m.digest, m.journal, m.journalBytes = saved, 0, nil, 0
	m.held.measure(saved)
	if m.hasWarned {
		return nil
	}
	// It does no harm if the value never changes, so this is no reason to stop all nodes.
	if err := m.codec.CheckExact(m.state); err != nil {
		m.hasWarned = true
		m.log.Error("the state is not the same once saved and loaded, so a failed command or a "+
			"restart changes it", "machine", m.description.Name, "err", err)
	}
	return nil
}

// digestOf is never zero, because zero is not compared.
func digestOf(state []byte) uint64 {
	sum := sha256.Sum256(state)
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// digestOfChanges returns the digest of the top-level fields of saved that differ from the initial
// state. A version that adds a field thus agrees with the previous one until a command changes it.
func (m *machine) digestOfChanges() uint64 {
	fields := m.codec.Fields(m.saved)
	if fields == nil {
		return digestOf(m.saved)
	}
	h := sha256.New()
	for _, name := range fields.Changed(m.fields) {
		_, _ = fmt.Fprintf(h, "%q %d ", name, len(fields[name])) // a hash never fails
		_, _ = h.Write(fields[name])
	}
	return digestOf(h.Sum(nil))
}

// Digest implements core.Digester. If the state cannot be encoded, it logs why and is zero; Apply
// fails for the same reason within maxJournal commands.
func (m *machine) Digest() uint64 {
	if err := m.flush(); err != nil {
		m.log.Error("no digest", "err", err)
		return 0
	}
	if m.digest == 0 {
		m.digest = m.digestOfChanges()
	}
	return m.digest
}

// IsDigestCostly reports whether Digest would encode the state. The node then calls it only where
// digests are compared.
func (m *machine) IsDigestCostly() bool { return len(m.journal) > 0 }

// EncodedBytes returns the size of the state when it was last encoded. The node takes a snapshot
// when that has fallen by half.
func (m *machine) EncodedBytes() int64 { return int64(len(m.saved)) }

// IsDigestStable reports whether all allowed new versions have the same digest for a state. A node
// then does not serve a replay that gives another digest than its earlier run.
func (m *machine) IsDigestStable() bool { return !m.codec.IsCustom() }

func (m *machine) header() []byte { return []byte(format + m.description.Name + "\n") }

// Snapshot implements core.StateMachine.
func (m *machine) Snapshot() (core.Snapshot, error) {
	if err := m.flush(); err != nil {
		return nil, err
	}
	return snapshot{binary.BigEndian.AppendUint64(m.header(), digestOf(m.saved)), m.saved}, nil
}

type snapshot struct{ head, state []byte }

func (s snapshot) WriteTo(w io.Writer) (int64, error) {
	return io.Copy(w, io.MultiReader(bytes.NewReader(s.head), bytes.NewReader(s.state)))
}

func (snapshot) Release() {}

// Restore implements core.StateMachine.
func (m *machine) Restore(r io.Reader) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	corrupt := func(err error) error {
		return &core.CorruptError{Path: "state of machine " + m.description.Name, Offset: -1, Err: err}
	}
	rest, ok := bytes.CutPrefix(data, m.header())
	if !ok {
		return corrupt(fmt.Errorf("it begins with %.40q, want %q", data, m.header()))
	}
	if len(rest) < 8 || binary.BigEndian.Uint64(rest) != digestOf(rest[8:]) {
		return corrupt(errors.New("it does not match its digest"))
	}
	if m.state, err = m.codec.DecodeOlder(rest[8:], m.initial); err != nil {
		return fmt.Errorf("the state of machine %s does not fit its Go type: %w; run the binary that "+
			"has written the snapshot, or a later one", m.description.Name, err)
	}
	return m.save() // the type may have gained fields
}
