package keyed

import (
	"bytes"

	"github.com/tidelock-raft/tidelock/core"
)

// WhileOpen calls do, which may use the Tree, and keeps Close waiting meanwhile. Errors:
// core.ErrClosed, and that of do.
func (s *Store) WhileOpen(do func() error) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return core.ErrClosed
	}
	return do()
}

// CheckPair checks a key and a value that a Tree has read from its file. The result is zero if they
// are intact.
func (s *Store) CheckPair(key, value []byte) (d core.Damage) {
	_, err := checked(key, value, 0)
	if err == nil {
		return d
	}
	switch g, i, foreign := parseKey(key); {
	case bytes.Equal(key, formatKey):
		err = damaged("format", err)
	case foreign != nil:
		err = damaged("", foreign)
	case key[0] == keyState:
		err = damaged(stateOf(g), err)
	default:
		d.Group, d.Index, err = g, i, damaged(entryOf(g, i), err)
	}
	d.Err = s.corrupt(err)
	return d
}
