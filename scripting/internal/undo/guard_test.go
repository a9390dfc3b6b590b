package undo

import (
	"bufio"
	"bytes"
	"errors"
	"hash/fnv"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
)

const goldenGuard = "TLOCKUND" +
	"\x01\x02\x03\x04\x05\x06\x07\x08" + // index
	"\x11\x12\x13\x21\x0d\x5d\x6f\x18" + // deadline
	"\x00\x00\x00\x02" + "aaaaaaaa" + "bbbbbbbb"

func read(text string) (Guard, error) { return ReadGuard(bufio.NewReader(strings.NewReader(text))) }

func TestGuardHasItsGoldenBytes(t *testing.T) {
	var g Guard
	g.Begin(&core.Entry{Position: core.Position{Index: 0x0102030405060708}, Time: 0x1112131315161718},
		[]byte("bbbbbbbbaaaaaaaabbbbbbbb"))
	if got := string(g.Append(nil)); got != goldenGuard {
		t.Errorf("got %x, want %x", got, goldenGuard)
	}
	const digest = 0xae8356ab2657a683
	if back, err := read(goldenGuard); err != nil || back.Digest() != digest || g.Digest() != digest {
		t.Errorf("got the digests %#x and %#x, %v, want %#x", g.Digest(), back.Digest(), err,
			uint64(digest))
	}
}

func TestCommandsHaveTheirGoldenBytes(t *testing.T) {
	row := journal.Row{Collection: "c", Owner: "o", Key: "k"}
	h := fnv.New64a()
	h.Write([]byte("\x02\xa1c\xa1o\xa1k"))
	want := "\x93\xa5@undo\xa5guard\xa8" + string(h.Sum(nil))
	if got := EncodeGuard([]journal.Touch{{Row: row, Aspect: journal.Inner}}); string(got) != want {
		t.Errorf("got %x, want %x", got, want)
	}
	step := Step{"7", 9, true, []Row{{row, journal.Content{Value: "v", Expires: 5}}}}
	want = "\x96\xa5@undo\xa7restore\xa17\x09\xc3\x95\xa1c\xa1o\xa1k\xa1v\x05"
	if got := step.Encode(); string(got) != want {
		t.Errorf("got %x, want %x", got, want)
	}
}

func TestDamagedGuardIsRefused(t *testing.T) {
	damaged := []string{
		goldenGuard[:8] + strings.Repeat("\x00", 8) + goldenGuard[16:],
		goldenGuard[:24] + "\xff\xff\xff\xff",
		goldenGuard[:28] + "bbbbbbbbaaaaaaaa",
		goldenGuard[:28] + "aaaaaaaaaaaaaaaa",
	}
	for n := len(guardMagic); n < len(goldenGuard); n++ {
		damaged = append(damaged, goldenGuard[:n])
	}
	for _, text := range damaged {
		if g, err := read(text); !errors.Is(err, core.ErrCorrupt) || g.IsOn() {
			t.Errorf("%x: got %v, want %v", text, err, core.ErrCorrupt)
		}
	}
}

func FuzzReadGuard(f *testing.F) {
	f.Add(goldenGuard + "TLOCKMAX")
	f.Add("TLOCKMAX")
	f.Fuzz(func(t *testing.T, text string) {
		in := bufio.NewReader(strings.NewReader(text))
		g, err := ReadGuard(in)
		if err != nil {
			if !errors.Is(err, core.ErrCorrupt) {
				t.Fatalf("got %v, want %v", err, core.ErrCorrupt)
			}
			return
		}
		again := bytes.NewBuffer(g.Append(nil))
		if _, err := in.WriteTo(again); err != nil || again.String() != text {
			t.Fatalf("got %x, %v, want %x", again, err, text)
		}
	})
}
