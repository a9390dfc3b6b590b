//go:build released

package readers

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// TestDeadlinesArchiveAndExportAreKept reads a snapshot of 0.6 with documents and deadlines, an
// archived log, and the stream of an export, which has two passes.
func TestDeadlinesArchiveAndExportAreKept(t *testing.T) {
	r := open(t, "77866e8", "desk.tar.gz")
	printDeadlines(r, replayDesk(r))
	printDeadlines(r, r.restored("machine.snap", 6))
	printArchive(r)
	export := must(reserved.ReadExport(bytes.NewReader(r.file("rows"))))
	for range 2 {
		for row, err := range export.Pass {
			r.print("row:", fmt.Sprintf("%x", row), err)
		}
	}
}

// second returns the time of an entry of desk, shelf or cards.
func second(n int64) int64 { return 2e18 + n*1e9 }

// replayDesk applies the commands that have led to the snapshot.
func replayDesk(r *reader) *machine {
	m := r.empty()
	document := map[string]any{"empty": map[string]any{}, "list": []any{}, "none": nil}
	m.apply(second(0), must(scripting.EncodeInstallIn(r.script("desk.lua"), 10)))
	m.apply(second(0), call("keep", "row", document))
	m.apply(second(0), call("later", int64(2e12+50e3), "timer", document))
	m.apply(second(1), call("charge", "second", 90000))
	m.apply(second(2), call("notify", "first", 30000))
	m.apply(second(3), call("charge", "never"))
	return m
}

// printDeadlines lets the deadlines pass, and prints the rows that their calls have written.
func printDeadlines(r *reader, m *machine) {
	for _, n := range []int64{31, 32, 60, 91, 9999} {
		m.apply(second(n), scripting.Fire())
		r.print("fired:", n, m.Digest())
	}
	for _, key := range []string{"row", "timer", "answer first", "answer second", "answer never"} {
		r.print("row:", asJSON(m.query("exact", key)))
	}
}

// printArchive prints the range of the archived log, a checksum of its entries, and its digests.
func printArchive(r *reader) {
	ctx, bucket := r.Context(), archive.Dir(filepath.Join(r.dir, "archive"))
	coverage := must(archive.ReadCoverage(ctx, bucket, must(archive.List(ctx, bucket))[0].Name))
	r.print("archive:", coverage.HasLog, len(coverage.Spans), coverage.Damage, coverage.Unreachable)
	span, sum := coverage.Spans[0], crc32.NewIEEE()
	for at := span.Backup.Index + 1; at <= span.Last; {
		for _, e := range must(span.Entries(ctx, nil, at, span.Last+1)) {
			fmt.Fprintln(sum, e.Index, e.Term, uint8(e.Kind), e.Time, e.Data)
			at++
		}
	}
	r.print("span:", span.Backup.Index, span.Backup.LogTime, span.Last, span.LastTime, sum.Sum32(),
		maps.Collect(span.Digests))
}
