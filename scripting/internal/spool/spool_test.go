package spool

import (
	"bufio"
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

type file struct{ bytes.Buffer }

func (f *file) ReadAt(p []byte, at int64) (int, error) {
	return bytes.NewReader(f.Bytes()).ReadAt(p, at)
}

func prefixOf(owner int) []byte {
	id := make([]byte, state.RowIDSize)
	id[state.RowIDSize-1] = byte(owner)
	return state.AppendRow(nil, id)
}

func TestSeekFindsTheRowsOfEveryOwnerInAnyOrder(t *testing.T) {
	random, space := rand.New(rand.NewPCG(1, 2)), state.New([]string{"other", "owned"})
	var counts [200]int
	space.Set(0, state.StringKey(nil, "x"), value.AppendBool(nil, true))
	for owner := range counts {
		counts[owner] = []int{0, 1, 3, 400}[random.IntN(4)]
		for i := range counts[owner] {
			space.Set(1, state.IntegerKey(prefixOf(owner), int64(i)), value.AppendNumber(nil, float64(i)))
		}
	}
	space.Commit()
	var written bytes.Buffer
	if _, err := space.Live().WriteTo(&written); err != nil {
		t.Fatal(err)
	}
	isOwned := func(name string) bool { return name == "owned" }
	all, err := Copy(new(file), bufio.NewReader(bytes.NewReader(written.Bytes())), isOwned)
	if err != nil || len(all) != 2 || all["other"] != nil {
		t.Fatalf("got %v, %v", all, err)
	}
	c, owner := all["owned"].Open(), 0
	for range 2000 {
		owner = (owner + []int{0, 1, 1, 2, random.IntN(len(counts))}[random.IntN(5)]) % len(counts)
		n := 0
		for c.Seek(prefixOf(owner)); c.Valid && bytes.HasPrefix(c.Key, prefixOf(owner)); c.Next() {
			if !bytes.Equal(c.Value, value.AppendNumber(nil, float64(n))) {
				t.Fatalf("row %d of owner %d is %x", n, owner, c.Value)
			}
			n++
		}
		if n != counts[owner] || c.Err != nil {
			t.Fatalf("owner %d: got %d rows and %v, want %d", owner, n, c.Err, counts[owner])
		}
	}
	written.Truncate(written.Len() / 2)
	_, err = Copy(new(file), bufio.NewReader(&written), isOwned)
	if !errors.Is(err, state.ErrFormat) {
		t.Errorf("half a state: got %v", err)
	}
}
