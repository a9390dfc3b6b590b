package archive

import (
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"reflect"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func samplePiece() (*pieceWriter, []core.Entry) {
	entries := []core.Entry{
		{Position: core.Position{Term: 3, Index: 5}, Kind: core.EntryCommand, Time: 7,
			Data: []byte("ab")},
		{Position: core.Position{Term: 200, Index: 6}, Kind: core.EntryNoop, Time: 9, Data: []byte("c")},
	}
	w := newPieceWriter(nil, 0x11, point{4, 6})
	w.add(&entries[0])
	w.add(&entries[1])
	w.digest, w.node = 0x22, 2
	w.finish()
	return w, entries
}

func TestPieceKeepsItsFormat(t *testing.T) {
	const (
		name   = "4-6-6-9-0000000000000022-60-node2.log"
		golden = "746964656c6f6773" + "01000000" + "1100000000000000" + "0400000000000000" +
			"0600000000000000" + "020302026162" + "01c801040163" + "2200000000000000" + "8a618d0d"
	)
	w, want := samplePiece()
	if got := hex.EncodeToString(w.buf); got != golden || w.name() != name {
		t.Errorf("got %s named %s", got, w.name())
	}
	p, ok := parsePiece(name)
	if got, err := decodePiece(w.buf, 0x11, p); !ok || err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	if _, err := decodePiece(w.buf, 0x12, p); err == nil {
		t.Error("the piece of another history was accepted")
	}
}

// FuzzDecodePiece corrects the checksum, so that the entries are decoded.
func FuzzDecodePiece(f *testing.F) {
	w, _ := samplePiece()
	for n := range len(w.buf) - 3 {
		f.Add(w.buf[:n])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		data = little.AppendUint32(data[:len(data):len(data)], crc32.Checksum(data, castagnoli))
		if entries, err := decodePiece(data, 0x11, w.piece); err == nil && len(entries) != 2 {
			t.Errorf("got %v, want the two entries of the name", entries)
		}
	})
}

func TestChainsPassOverDuplicatesAndOtherCopies(t *testing.T) {
	span := func(lo, hi core.Index) piece {
		return piece{prev: point{lo, int64(lo)}, last: point{hi, int64(hi)}}
	}
	ofCopy := piece{prev: point{10, 10}, last: point{25, 26}}
	var got string
	for _, c := range chainsOf(nil, []piece{
		span(0, 10), span(0, 5), span(10, 20), ofCopy, span(20, 30), span(27, 40), span(50, 60),
	}) {
		got += "|"
		for _, p := range c.pieces {
			got += fmt.Sprint(" ", p.prev.index, "-", p.last.index)
		}
	}
	if want := "| 50-60| 0-10 10-20 20-30 27-40"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNewestOfAHistoryThatHasForked(t *testing.T) {
	const future = 1_000_000
	for _, c := range []struct {
		what    string
		backups [][2]int // the index and the hour of each
		want    string
	}{
		{"no fork", [][2]int{{1, 1}, {2, 2}}, "[2]"},
		{"just gone back", [][2]int{{10, 1}, {20, 2}, {11, 9}}, "[11 20]"},
		{"gone back for good", [][2]int{{10, 1}, {20, 2}, {11, 9}, {12, 10}}, "[12]"},
		{"too recent", [][2]int{{10, 1}, {20, 2}, {11, 3}, {12, 4}}, "[12 20]"},
		{"both run", [][2]int{{20, 1}, {11, 2}, {30, 3}, {12, 4}, {40, 5}}, "[40 12 30]"},
		{"back from the future", [][2]int{{10, 1}, {20, future}, {11, 3}}, "[11 20]"},
	} {
		var list []Backup
		for _, b := range c.backups {
			at := time.Unix(int64(b[1])*3600, 0)
			list = append(list, Backup{Index: core.Index(b[0]), Time: at, LogTime: at.UnixNano()})
		}
		var got []core.Index
		for _, b := range tipsOf(byTime(list)) {
			got = append(got, b.Index)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s", c.what, got, c.want)
		}
	}
}
