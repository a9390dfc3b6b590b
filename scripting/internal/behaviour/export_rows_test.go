package behaviour

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// exported returns the values of the rows that SnapshotRows finds at a time, and its error. It
// checks that a node would serve the same.
func (l *living) exported(collection string, now int64) (values []string, err error) {
	snapshot, err := l.Snapshot()
	if err != nil {
		return nil, err
	}
	defer snapshot.Release()
	defer func() {
		served, failure := l.served(snapshot, collection, now)
		if fmt.Sprint(failure) != fmt.Sprint(err) || err == nil && !slices.Equal(served, values) {
			l.t.Errorf("a node serves %d rows and %v, want %d and %v", len(served), failure, len(values),
				err)
		}
	}()
	var written bytes.Buffer
	if _, err := snapshot.WriteTo(&written); err != nil {
		return nil, err
	}
	scratch, err := os.CreateTemp(l.t.TempDir(), "")
	if err != nil {
		return nil, err
	}
	defer scratch.Close()
	rows, _, err := SnapshotRows(&written, collection, now, scratch)
	if err != nil {
		return nil, err
	}
	for row, err := range rows {
		if err != nil {
			return values, err
		}
		values = append(values, show(l.t, row.Value))
	}
	return values, nil
}

// served is exported for the rows that a node sends.
func (l *living) served(s core.Snapshot, collection string, now int64) (values []string, _ error) {
	var stream bytes.Buffer
	request := core.BackupRequest{Collection: collection, Passes: 1}
	exporter := s.(interface {
		Export(io.Writer, core.SnapshotMeta, core.BackupRequest) error
	})
	if err := exporter.Export(&stream, core.SnapshotMeta{Time: now * 1e6}, request); err != nil {
		return nil, err
	}
	r, _ := names.ReadExport(&stream) // Pass yields the error
	for row, err := range r.Pass {
		if err != nil {
			return values, err
		}
		values = append(values, show(l.t, row[3]))
	}
	return values, nil
}

func TestExportShowsItsViewWhileCommandsContinue(t *testing.T) {
	l := installedIn(t, Source{Name: "nest.lua", Text: []byte(`
local a = state.map("a")
local b = state.map("b", { of = a })
return { name = "nest", version = 1, commands = { clear = function() a:remove{ from = 1 } end,
  fill = function() for i = 1, 70 do a:set(i, i) for k = 1, i do b:of(i):set(k, -k) end end end,
} }`)}, NewestLanguage)
	l.call("fill")
	want, _ := l.exported("a", 0)
	frozen, _ := l.Snapshot()
	defer frozen.Release()
	l.call("clear")
	if got, err := l.served(frozen, "a", 0); len(got) != 70+70*71/2 || !slices.Equal(got, want) {
		t.Errorf("got %d rows and %v, want %d", len(got), err, len(want))
	}
}

func TestSnapshotRowsAreConverted(t *testing.T) {
	l := convertingLedger(t)
	l.step()
	values, err := l.exported("rows", 0)
	if n := strings.Count(strings.Join(values, ""), `"c":`); n != manyRows || l.stored("c") == n {
		t.Errorf("got %d converted rows and %v; %d are stored so", n, err, l.stored("c"))
	}
	l = installedIn(t, ledger(1, ledgerIndexes, ""), NewestLanguage)
	l.call("fill", 1, manyRows)
	failing := oneWay(converting("assert(key ~= 2) return row"))
	l.do(pushOver(t, l.Machine, ledger(2, ledgerIndexes, failing)))
	if _, err := l.exported("rows", 0); err == nil || !strings.Contains(err.Error(), "the row 2 of") {
		t.Errorf("got %v, want the row that cannot be converted", err)
	}
}

func TestSnapshotRowsLackThoseThatAreDue(t *testing.T) {
	l := installedIn(t, Source{Name: "due.lua", Text: []byte(`
local a = state.map("a", { expires = true })
local b = state.map("b", { of = a })
return { name = "due", version = 1, commands = { fill = function()
  for i = 1, 3 do a:set(i, i) b:of(i):set("x", 10 * i) end
  a:expire(2, 2^42)
end } }`)}, NewestLanguage)
	l.call("fill")
	for now, want := range map[int64]string{1<<42 - 1: "1 10 2 20 3 30", 1 << 42: "1 10 3 30"} {
		if values, err := l.exported("a", now); strings.Join(values, " ") != want || err != nil {
			t.Errorf("at %d: got %v and %v, want %s", now, values, err, want)
		}
	}
}

func TestSnapshotRowsAreConvertedWithTheZoneRules(t *testing.T) {
	l := installedIn(t, ledger(1, "", ""), NewestLanguage)
	l.call("fill", 1, manyRows)
	l.do(tokyoAt(t, "2030a", 7))
	next := ledger(2, "", oneWay(converting(`return time.format(0, "Asia/Tokyo")`), "rows"))
	next.Text = append([]byte(withTime), next.Text...)
	l.want(pushOver(t, l.Machine, next), `{"hash"`)
	values, err := l.exported("rows", 0)
	if n := strings.Count(strings.Join(values, ""), "+07:00"); n != manyRows || l.stored("b") == 0 {
		t.Errorf("got %d rows by the new rules and %v; %d await conversion", n, err, l.stored("b"))
	}
}
