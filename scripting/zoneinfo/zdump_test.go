//go:build !quick

package zoneinfo_test

import (
	"compress/gzip"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

var liveDir = flag.String("zoneinfo", "", "also install this `directory`, and run zdump on it")

// archive2025c has the rules of version 1 of the library time.
const archive2025c = "../internal/libraries/zoneinfo-2025c.zip"

// comparer has a query that returns the first time at which a zone has another offset than a list.
const comparer = `local time = library("time", 2)
return { name = "comparer", version = 1, commands = { f = function() end },
  limits = { steps = 50000000 },
  queries = { differs = function(zone, times, offsets)
    for i, ms in ipairs(times) do
      local date = time.date(ms, zone)
      if date.offset ~= offsets[i] or time.at(date, zone) ~= ms then
        return time.format(ms, zone)
      end
    end
  end } }`

// samples are times of a zone and their offsets, in milliseconds.
type samples struct{ times, offsets []any }

// readZdump reads the output of zdump -i from 1800 to a year. It returns the times just before and
// at each change, and one between each two.
func readZdump(t *testing.T, output string, year int) map[string]*samples {
	seconds := func(hhmmss string) int64 {
		var h, m, s int64
		fmt.Sscanf(strings.ReplaceAll(hhmmss, ":", "")+"0000", "%2d%2d%2d", &h, &m, &s)
		return h*3600 + m*60 + s
	}
	all := map[string]*samples{}
	for _, block := range strings.Split(output, `TZ="`)[1:] {
		name, rows, _ := strings.Cut(block, "\"\n")
		z, last, offset := new(samples), time.Date(1800, 1, 2, 0, 0, 0, 0, time.UTC).Unix(), int64(0)
		holdsUntil := func(end int64) {
			z.times = append(z.times, 1000*last, 500*(last+end), 1000*end-1)
			z.offsets = append(z.offsets, 1000*offset, 1000*offset, 1000*offset)
			last = end
		}
		for row := range strings.Lines(strings.TrimSpace(rows)) {
			f := strings.Fields(row) // the local date and time just after a change, and the new offset
			next := seconds(f[2][1:])
			if f[2][0] == '-' {
				next = -next
			}
			if day, err := time.Parse(time.DateOnly, f[0]); err == nil {
				holdsUntil(day.Unix() + seconds(f[1]) - next)
			} else if f[0] != "-" {
				t.Fatalf("%s: the row %q has no date", name, row)
			}
			offset = next
		}
		holdsUntil(time.Date(year-1, 12, 30, 0, 0, 0, 0, time.UTC).Unix())
		all[name] = z
	}
	return all
}

// recorded returns the output of zdump -i -c 1800,2050 of glibc 2.36 for a release. That of 2025c
// has only the zones for which it differs from that of 2026f.
func recorded(t *testing.T, release string) map[string]*samples {
	f, err := os.Open("testdata/zdump-" + release + ".txt.gz")
	check(t, err)
	defer f.Close()
	r, err := gzip.NewReader(f)
	check(t, err)
	output, err := io.ReadAll(r)
	check(t, err)
	return readZdump(t, string(output), 2050)
}

// differing returns a time for each zone in which a machine disagrees with the samples.
func differing(t *testing.T, m *scripting.Machine, zones map[string]*samples) map[string]any {
	found, count := map[string]any{}, 0
	for name, z := range zones {
		query, err := scripting.EncodeCall("differs", name, z.times, z.offsets)
		check(t, err)
		result := m.Query(query)
		if result.Failure != nil {
			t.Fatalf("%s: %v", name, result.Failure)
		}
		if at, _ := scripting.DecodeValue(result.Value); at != nil {
			found[name] = at
		}
		count += len(z.times)
	}
	t.Logf("%d zones at %d times: %d differ", len(zones), count, len(found))
	return found
}

func install(t *testing.T, m *scripting.Machine, index core.Index, s *zoneinfo.Source) {
	command, err := s.EncodeUpdate(true)
	check(t, err)
	results, err := m.Apply(nil, []core.Entry{
		{Position: core.Position{Term: 1, Index: index}, Kind: core.EntryCommand, Data: command},
	})
	check(t, err)
	if f := results[0].Failure; f != nil {
		t.Fatal(f)
	}
	t.Logf("installed %s, by a command of %d bytes", s.Release, len(command))
}

func TestEveryZoneEqualsZdump(t *testing.T) {
	m, err := scripting.New(scripting.Source{Name: "comparer.lua", Text: []byte(comparer)},
		scripting.Config{Language: 9})
	check(t, err)
	want, older := recorded(t, libraries.BaseRelease), recorded(t, "2025c")
	if found := differing(t, m, want); len(found) > 0 || len(want) != len(libraries.BaseZones()) {
		t.Errorf("%s has %d zones, and differs from zdump in %v", libraries.BaseRelease, len(want), found)
	}
	if found := differing(t, m, older); found["America/Vancouver"] == nil {
		t.Errorf("only %v differ from 2025c, want America/Vancouver too", found)
	}
	source, err := zoneinfo.Open(archive2025c)
	check(t, err)
	source.Release = "2025c"
	install(t, m, 1, source)
	maps.Copy(want, older)
	if found := differing(t, m, want); len(found) > 0 {
		t.Errorf("2025c differs from zdump in %v", found)
	}
	if *liveDir == "" {
		return
	}
	source, err = zoneinfo.Open(*liveDir)
	check(t, err)
	install(t, m, 2, source)
	zdump := exec.Command("zdump", "-i", "-c", "1800,2100")
	zdump.Args = append(zdump.Args, libraries.BaseZones()...)
	zdump.Env = append(os.Environ(), "TZDIR="+*liveDir)
	output, err := zdump.Output()
	check(t, err)
	if found := differing(t, m, readZdump(t, string(output), 2100)); len(found) > 0 {
		t.Errorf("%s differs from zdump in %v", *liveDir, found)
	}
}
