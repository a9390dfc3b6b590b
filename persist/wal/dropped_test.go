package wal

import (
	"maps"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// flipConfig has a fixed salt. With some others, a flip clears the last byte of the batch's
// checksum, and so leaves the same file as an unfinished write.
func flipConfig() Config { return Config{SegmentBytes: 64 << 10, Inline: true, Salt: 1} }

// TestOnlyADamagedLastBatchIsReported changes a last batch of several sectors after a crash.
func TestOnlyADamagedLastBatchIsReported(t *testing.T) {
	m, c := vfs.NewMemory(1), flipConfig()
	l := open(t, m, c)
	write(t, l, install(1))
	write(t, l, core.Update{Group: 1, Entries: entries(1, 1, 3, 700)})
	all := files(t, m.CrashWith(vfs.Cut{}))
	name := segments(all)[0]
	content := all[name]
	offsets := frames(t, content)
	lo := int(offsets[len(offsets)-2])
	hi := lo + frameHeader + int(little.Uint32([]byte(content[lo+4:])))
	check := func(what string, at int, changed string, want bool) {
		t.Helper()
		damaged := maps.Clone(all)
		damaged[name] = changed
		if got := open(t, disk(t, damaged), c).Dropped(); (got != nil) != want {
			t.Errorf("%s at %d of %d … %d: got %v", what, at, lo, hi, got)
		}
	}
	check("no change", 0, content, false)
	for at := lo; at < hi; at++ {
		for _, mask := range []byte{1 << (at % 8), 0xff} {
			check("a flip", at, content[:at]+string([]byte{content[at] ^ mask})+content[at+1:], true)
		}
		check("a cut", at, content[:at]+strings.Repeat("\x00", len(content)-at), false)
	}
	for at := lo &^ (sectorBytes - 1); at < hi; at += sectorBytes {
		from, to := max(at, lo), at+sectorBytes
		check("a gap", at, content[:from]+strings.Repeat("\x00", to-from)+content[to:], false)
		check("old content", at, content[:from]+strings.Repeat("\xa7", len(content)-from), false)
	}
}

// TestOldSectorsOfAReusedFileAreNoDamage loses each sector of a last batch, as a power cut may.
func TestOldSectorsOfAReusedFileAreNoDamage(t *testing.T) {
	for before := 0; before < sectorBytes; before += frameAlign { // each position within a sector
		m, c := vfs.NewMemory(1), flipConfig()
		l := open(t, m, c)
		write(t, l, install(1))
		write(t, l, core.Update{Group: 1, Entries: entries(1, 1, 2, 8+before)})
		lo := int(l.end.at)
		write(t, l, core.Update{Group: 1, Entries: entries(1, 2, 4, 700)})
		all, hi := files(t, m.CrashWith(vfs.Cut{})), int(l.end.at)
		name := segments(all)[0]
		old := strings.Repeat("\xa7", len(all[name]))
		content := all[name][:hi] + old[hi:]
		check := func(what string, at int, changed string, want bool) {
			t.Helper()
			all[name] = changed
			if got := open(t, disk(t, all), c).Dropped(); (got != nil) != want {
				t.Errorf("%s at %d of %d … %d: got %v", what, at, lo, hi, got)
			}
		}
		for at := lo &^ (sectorBytes - 1); at < hi; at += sectorBytes {
			from, to := max(at, lo), at+sectorBytes
			check("an old sector", at, content[:from]+old[from:to]+content[to:], false)
		}
		end := lo + frameHeader + int(little.Uint32([]byte(content[lo+4:])))
		for at := lo + before/frameAlign; at < end; at += sectorBytes / frameAlign {
			flipped := string([]byte{content[at] ^ 1<<(at%8)})
			check("a flip", at, content[:at]+flipped+content[at+1:], true)
		}
	}
}
