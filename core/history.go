package core

import (
	"encoding/json"
	"fmt"
	"strconv"
)

type (
	// HistoryID identifies a history of a cluster: the contents of its log since the cluster was
	// created, restored or recovered. It is a random number. Zero: unknown.
	HistoryID uint64

	// DiskID identifies a data directory. Votes and acknowledgements belong to a disk, not to a
	// node, because a node that starts on an empty or older disk has forgotten them. It is a random
	// number of 63 bits, drawn when the directory is created, and not derived from the host,
	// because hosts get cloned. Zero: unknown.
	DiskID uint64
)

// History is a history and the one that it continues. The leader that starts it writes it in JSON
// as the data of its first entry, an EntryNoop. A recovery adds it to an entry that it writes.
type History struct {
	ID    HistoryID `json:"history,omitzero"`
	After HistoryID `json:"continues,omitzero"` // zero: none
	From  Index     `json:"from,omitzero"`      // the entries up to this index are from After

	// Earlier is the history that After continues; zero: none, or unknown. Only the history of a
	// cluster has it, and a backup does not record it.
	Earlier HistoryID `json:"earlier,omitzero"`
}

// Next returns what is known of a history that continues h, before it has begun.
func (h History) Next() History { return History{After: h.ID, Earlier: h.After} }

// DescendsFrom reports whether one or two restores or recoveries have made h of another history.
// h need not have begun.
func (h History) DescendsFrom(id HistoryID) bool {
	return id != 0 && (h.After == id || h.Earlier == id)
}

// IsRelatedTo reports whether one of two histories descends from the other, or both from a third.
func (h History) IsRelatedTo(o History) bool {
	return o.DescendsFrom(h.ID) || h.DescendsFrom(o.ID) || h.DescendsFrom(o.After) ||
		h.DescendsFrom(o.Earlier)
}

// DecodeHistory decodes the history in the data of an EntryNoop. It returns the zero History for an
// entry that starts none.
func DecodeHistory(data []byte) History {
	var h History
	if len(data) == 0 || json.Unmarshal(data, &h) != nil || h.ID == 0 {
		return History{}
	}
	return h
}

// Encode returns the encoding that DecodeHistory decodes.
func (h History) Encode() []byte {
	data, err := json.Marshal(h)
	if err != nil {
		panic(err) // numbers and text always encode
	}
	return data
}

// Continue returns the history in force after an entry with history next, where h was in force
// before. A history is replaced only by one that continues it. If only the ID of h was known, the
// entry that started it adds the rest.
func (h History) Continue(next History) History {
	if next.ID == 0 || h.ID != 0 && next.After != h.ID && next.ID != h.ID {
		return h
	}
	return next
}

// String returns 16 hexadecimal digits.
func (id HistoryID) String() string { return fmt.Sprintf("%016x", uint64(id)) }

// MarshalText implements encoding.TextMarshaler. JSON numbers would lose bits in some decoders.
func (id HistoryID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *HistoryID) UnmarshalText(text []byte) error {
	n, err := parseID(text)
	*id = HistoryID(n)
	return err
}

// String returns 16 hexadecimal digits.
func (id DiskID) String() string { return fmt.Sprintf("%016x", uint64(id)) }

// MarshalText implements encoding.TextMarshaler. JSON numbers would lose bits in some decoders.
func (id DiskID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *DiskID) UnmarshalText(text []byte) error {
	n, err := parseID(text)
	*id = DiskID(n)
	return err
}

func parseID(text []byte) (uint64, error) {
	n, err := strconv.ParseUint(string(text), 16, 64)
	if err != nil {
		return 0, fmt.Errorf("id %q: want 16 hexadecimal digits", text)
	}
	return n, nil
}
