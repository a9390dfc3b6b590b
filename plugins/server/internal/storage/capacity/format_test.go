package capacity

import (
	"encoding/hex"
	"reflect"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// The parts of a report, after its version.
const (
	goldenDisk = "83" + "0100000000000000" + "0200000000000000" + "0300000000000000" +
		"0400000000000000"
	goldenMemory = "0500000000000000" + "0600000000000000" + "0700000000000000" + "0800000000000000"
	goldenStalls = "02000000" + "02" + "0900000000000000" + "03" + "0100000000000000" +
		"0200000000000000" + "0300000000000000" + "0400000000000000" + "0500000000000000" +
		"0600000000000000" + "0700000000000000"
)

func TestEachVersionOfAReportExtendsTheOneBefore(t *testing.T) {
	disk := Disk{
		Free: 1, Size: 2, Reserve: 3, used: 4, isShort: true, WritesTwice: true, LacksInodes: true,
	}
	v2 := contents{disk: disk, memory: memory{5, 6, 7, 8}}
	v3 := contents{disk, v2.memory, []claim{{9, true}}, []order{{1, true, 2, 3, 4, 5, 6, 7}}}
	for golden, want := range map[string]contents{
		"02" + goldenDisk + goldenMemory:                v2,
		"03" + goldenDisk + goldenMemory + goldenStalls: v3,
	} {
		data, _ := hex.DecodeString(golden)
		if got := decode(data); !reflect.DeepEqual(got, want) {
			t.Errorf("version %d: got %+v, want %+v", data[0], got, want)
		}
		if got := want.encode(); !slices.Equal(got, data) {
			t.Errorf("got %x, want %s", got, golden)
		}
	}
}

func FuzzReport(f *testing.F) {
	golden, _ := hex.DecodeString("03" + goldenDisk + goldenMemory + goldenStalls)
	f.Add(golden)
	f.Add(slices.Repeat([]byte{255}, recordsBegin+orderBytes+claimBytes))
	f.Fuzz(func(t *testing.T, data []byte) {
		if !IsReport(&core.Message{Kind: core.MsgReadIndexReply, Data: data}) {
			return
		}
		c := decode(data)
		d, m := &c.disk, &c.memory
		least := min(d.Free, d.Size, d.needs(grows, d.used), d.usualRoom(d.used), m.used, m.peak,
			Peak.Of(m.limit), m.leaders*MaxMemoryBytes)
		for _, o := range c.orders {
			least = min(least, o.peak, o.memory, o.snapshot, 8*o.size)
		}
		if least < 0 {
			t.Errorf("got %+v", c)
		}
	})
}
