package rules

import (
	"context"
	"crypto/sha256"
	_ "embed" // for the script
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// ShelfScript is a machine like kv, whose commands have other names.
//
//go:embed shelf.lua
var ShelfScript string

// shelf is a client of a machine with keys and values, and what that machine must hold. Each key is
// written once. Its methods may be called from several goroutines.
type shelf struct {
	name     string
	client   *native.Client
	put, del string // the commands

	mu     sync.Mutex
	count  int
	length map[string]int // of each key whose fate is known; zero: it must be absent
}

// valueOf returns the value of a key, which cannot be compressed by more than half.
func valueOf(key string, length int) string {
	random := make([]byte, (length+1)/2)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(key))).Read(random) // it never fails
	return hex.EncodeToString(random)[:length]
}

// write writes a new key.
func (s *shelf) write(ctx context.Context, length int) error {
	s.mu.Lock()
	s.count++
	key := fmt.Sprintf("k%06d", s.count)
	s.mu.Unlock()
	_, err := callText(ctx, s.client, core.RequestCommand, s.put, key, valueOf(key, length))
	s.record(key, err, length, 0)
	return err
}

func (s *shelf) delete(ctx context.Context, key string) error {
	s.mu.Lock()
	before := s.length[key]
	s.mu.Unlock()
	_, err := callText(ctx, s.client, core.RequestCommand, s.del, key)
	s.record(key, err, 0, before)
	return err
}

// record records the outcome of a command, and the length of the value if it was or was not
// executed.
func (s *shelf) record(key string, err error, executed, refused int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil:
		s.length[key] = executed
	case errors.Is(err, core.ErrUnknownOutcome):
		delete(s.length, key)
	default:
		s.length[key] = refused
	}
}

// keys returns the keys whose value has at least this length, ascending.
func (s *shelf) keys(length int) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.length)), func(key string) bool {
		return s.length[key] < length
	})
}

// verify reads a key, and compares its value.
func (s *shelf) verify(ctx context.Context, key string) error {
	s.mu.Lock()
	want := fmt.Sprint(nil)
	if n := s.length[key]; n > 0 {
		want = valueOf(key, n)
	}
	s.mu.Unlock()
	got, err := callText(ctx, s.client, core.RequestQuery, "get", key)
	if err == nil && got != want {
		err = fmt.Errorf("%s of machine %s is %.12q, want %.12q", key, s.name, got, want)
	}
	return err
}
