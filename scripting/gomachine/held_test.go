package gomachine

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core/session"
)

func liveHeap() int64 {
	var s runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&s)
	return int64(s.HeapAlloc)
}

// TestHeldBytesFollowTheHeap: the estimate is at least 0.8 times the truth, and at most 3 times.
func TestHeldBytesFollowTheHeap(t *testing.T) {
	type order struct {
		Customer string
		Cents    int
	}
	type shop struct {
		Texts  map[string]string
		Counts map[int]int
		Orders map[string]*order
	}
	for name, fill := range map[string]func(s shop, i int){
		"texts":  func(s shop, i int) { s.Texts[fmt.Sprint(i)] = strings.Repeat("x", 200) },
		"counts": func(s shop, i int) { s.Counts[i] = i },
		"orders": func(s shop, i int) { s.Orders[fmt.Sprint("order", i)] = &order{"somebody", i} },
	} {
		spec := Spec{Name: "shop", State: shop{map[string]string{}, map[int]int{}, map[string]*order{}}}
		made, err := New(spec)
		if err != nil {
			t.Fatal(err)
		}
		m := made.(*machine)
		for i := range 40_000 {
			fill(m.state.Interface().(shop), i)
		}
		if err := m.save(); err != nil {
			t.Fatal(err)
		}
		var file bytes.Buffer
		snapshot, _ := m.Snapshot()
		_, _ = snapshot.WriteTo(&file)
		m.Discard()
		before := liveHeap()
		if err := m.Restore(bytes.NewReader(file.Bytes())); err != nil {
			t.Fatal(err)
		}
		truth, got := liveHeap()-before, session.ContractOf(m).Holder.HeldBytes()
		if got < truth*8/10 || got > 3*truth {
			t.Errorf("%s: got %d bytes, and the heap has grown by %d", name, got, truth)
		}
		runtime.KeepAlive(&file)
	}
}
