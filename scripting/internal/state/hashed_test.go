package state

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// TestOrderByHashEqualsItsTwin has enough rows for branches, and keys longer than rankRoom.
func TestOrderByHashEqualsItsTwin(t *testing.T) {
	rng, val := rand.New(rand.NewPCG(1, 2)), value.AppendBool(nil, true)
	s, now := New([]string{"a", "b"}), newTwin()
	s.Reorder([][]string{{ByHash}})
	write := func(to twin, val []byte) {
		n := rng.IntN(3000)
		key := StringKey(nil, fmt.Sprint(strings.Repeat("k", n%3*rankRoom/2), n))
		s.Set(0, key, val)
		to.set(0, string(key), string(val))
	}
	for range 4 {
		s.Commit()
		v, then := s.View(), now.clone()
		for range 1000 {
			write(now, val)
			write(now, nil)
		}
		mark, undone := s.Mark(), newTwin()
		for range 300 {
			write(undone, val)
			write(undone, nil)
		}
		s.Rollback(mark)
		s.Commit()
		checkTrees(t, s)
		now.compare(t, s.Live(), rng)
		then.compare(t, v, rng)
		v.Release()
	}
	checkForgotten(t, s)
}
