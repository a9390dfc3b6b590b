package whole

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

// padded has its version and its migrations as parameters.
const padded = `local rows = state.map("rows")
	return { name = "padded", version = %d,
	  commands = {
	    fill = function(n) for i = 1, n do rows:set(i, "") end end,
	    toss = function(lo, hi) for i = lo, hi do rows:delete(i) end end,
	    toss_later = function(lo, hi) timer.at(ctx.time() + 60000, "toss", lo, hi) end },
	  migrations = { %s } }`

// paddedBy returns version 2 of padded, with a body of convert for the first paddedRows rows. The
// others make the map too large for a conversion within the entry of the push.
func paddedBy(body string) []byte {
	return fmt.Appendf(nil, padded, 2, fmt.Sprintf(`{ name = "pad", rollback = false,
	  discards = { "rows" }, convert = { rows = function(row, key)
	    if key > %d then return row end %s end } }`, paddedRows, body))
}

const (
	paddedRows   = 200
	paddedMemory = 4 << 20 // the limit of nodes that have too little
	roomWait     = "the conversion of rows waits for free capacity, and then continues by itself"
)

// padding is a cluster of three nodes with a machine that runs padded.
type padding struct{ hoard }

// withPadding runs a test on a machine with empty rows. A zero diskBytes is no limit.
func withPadding(t *testing.T, name string, diskBytes int64, test func(*testing.T, padding)) {
	first := fmt.Sprintf(padded, 1, "")
	o := Options{Nodes: 3, Script: first, Adjust: func(c *server.Config) { c.DiskReserve = 0 }}
	withHosting(t, o, func(t *testing.T, h hosting) {
		p := padding{hoard{h, name}}
		if diskBytes > 0 {
			p.restart(func(host *Host) { host.Disk = &Disk{Size: diskBytes} })
		}
		p.Pass(5 * time.Second)
		if name != core.DefaultMachine {
			p.CreateMachine(name, first, 3)
		}
		p.Check(p.call(1, "fill", paddedRows+deploy.MaxInEntry))
		test(t, p)
	})
}

// restart restarts all nodes together, and changes their hosts meanwhile.
func (p padding) restart(change func(*Host)) {
	ids := p.Running()
	for _, id := range ids {
		p.Host(id).Stop()
		change(p.Host(id))
	}
	for _, id := range ids {
		p.Host(id).Start()
	}
}

func (p padding) limitMemory(bytes int64) {
	for _, id := range p.Running() {
		p.Host(id).MemoryLimit.Store(bytes)
	}
	p.Pass(2 * time.Second)
}

// client runs raft-client on the machine.
func (p padding) client(line string) string {
	ids := fmt.Sprint(p.Running()[0])
	return operator(p.hosting).run(ids, line+" --on-machine "+p.name)
}

// push pushes a version with this body of the function in convert.
func (p padding) push(body string) {
	file := filepath.Join(p.Dir, "padded.lua")
	p.Check(os.WriteFile(file, paddedBy(body), 0o600))
	p.client("script push " + file)
}

// grow pushes a version whose rows have so many bytes together, and lets it convert them.
func (p padding) grow(bytes int) {
	p.push(fmt.Sprintf(`return string.rep("x", %d)`, bytes/paddedRows))
	p.Pass(10 * time.Second)
}

// wantIdle checks that cluster why has a text, and that the log of the machine does not grow.
func (p padding) wantIdle(why string) {
	p.t.Helper()
	id := p.Running()[0]
	before := p.replica(id).LastIndex
	p.Pass(30 * time.Second)
	if after := p.replica(id).LastIndex; after != before {
		p.t.Errorf("the log has grown from %d to %d entries", before, after)
	}
	operator(p.hosting).says(fmt.Sprint(id), "cluster why", why)
}

// wantConverted checks that the conversion ends within some seconds, and that the replicas agree.
func (p padding) wantConverted() {
	p.t.Helper()
	p.Pass(15 * time.Second)
	if got := p.client("script show"); strings.Contains(got, "converting") ||
		!strings.Contains(got, "padded  2") {
		p.t.Fatalf("got %s\nwant version 2 and no conversion", got)
	}
	ids := p.Running()
	for _, id := range ids {
		if got, want := p.replica(id).Digest, p.replica(ids[0]).Digest; got != want {
			p.t.Errorf("node %d has the digest %v, want %v", id, got, want)
		}
	}
}

// TestConversionKeepsEqualNodesWithinTheirLimit converts rows so fast that the reports of the
// followers lag far behind the leader's own figure. It must not take them for nodes with more room.
func TestConversionKeepsEqualNodesWithinTheirLimit(t *testing.T) {
	withPadding(t, "padded", 0, func(t *testing.T, p padding) {
		p.limitMemory(paddedMemory)
		p.grow(paddedMemory)
		for _, id := range p.Running() {
			used, lack := p.Host(id).Status().Memory.UsedBytes, p.replica(id).Stalled
			if used < paddedMemory*2/3 || used > paddedMemory*3/4 || lack != "" {
				t.Errorf("node %d uses %d%% of its memory and lacks %q, want 67%% to 75%% and no stall",
					id, used*100/paddedMemory, lack)
			}
		}
		p.wantIdle(roomWait)
		if got := p.client("script show"); !strings.Contains(got, "continues by itself") {
			t.Errorf("got %s\nwant a conversion that continues by itself", got)
		}
	})
}

func TestConversionContinuesOnceThereIsMemory(t *testing.T) {
	const plenty = 1 << 30
	cures := map[string]func(padding){
		"more memory":  func(p padding) { p.limitMemory(plenty) },
		"deleted rows": func(p padding) { p.Check(p.call(1, "toss", 1, paddedRows/2)) },
		"a restart": func(p padding) {
			p.restart(func(host *Host) { host.MemoryLimit.Store(plenty) })
		},
		"another leader": func(p padding) {
			p.Host(p.replica(1).Leader).Kill()
			p.Pass(10 * time.Second)
			p.wantIdle(roomWait)
			p.limitMemory(plenty)
		},
	}
	for _, name := range []string{core.DefaultMachine, "padded"} {
		for cure, apply := range cures {
			t.Run(name+"/"+cure, func(t *testing.T) {
				withPadding(t, name, 0, func(t *testing.T, p padding) {
					operator(p.hosting).says("1", "machine set "+name+" --max-size 64MiB", "OK")
					p.limitMemory(paddedMemory)
					p.grow(paddedMemory)
					operator(p.hosting).says("1", "cluster why", "conversion_stopped")
					apply(p)
					p.wantConverted()
					if got := p.replica(p.Running()[0]).MaxSize; got != 64<<20 {
						t.Errorf("got the size limit %d, want 64 MiB", got)
					}
				})
			})
		}
	}
}

// TestConversionWaitsForARowThatNeverFits has nodes with room to grow, but not by that row.
func TestConversionWaitsForARowThatNeverFits(t *testing.T) {
	withPadding(t, "padded", 0, func(_ *testing.T, p padding) {
		p.limitMemory(2 << 20)
		p.push(`return key == 100 and string.rep("x", 1000000) or row`)
		p.Pass(10 * time.Second)
		p.wantIdle(roomWait)
		p.limitMemory(1 << 30)
		p.wantConverted()
	})
}

// TestConversionThatHasFailedIsNotRepeated gets a row that fails past the trial of the push.
func TestConversionThatHasFailedIsNotRepeated(t *testing.T) {
	withPadding(t, "padded", 0, func(_ *testing.T, p padding) {
		p.limitMemory(paddedMemory)
		next := scripting.Source{Name: "padded.lua", Text: paddedBy(
			`if key == 190 then error("memory-full") end return string.rep("x", 20000)`)}
		running := sha256.Sum256(fmt.Appendf(nil, padded, 1, ""))
		push := must(scripting.EncodePushIn(next, running, scripting.NewestLanguage))
		must(p.machine(1, p.name).Do(p.limit(), core.Request{Kind: core.RequestCommand, Data: push}))
		p.Pass(10 * time.Second)
		p.wantIdle(roomWait)
		p.limitMemory(1 << 30)
		p.Pass(10 * time.Second)
		p.wantIdle("the conversion of rows has stopped at a row that fails")
	})
}

// TestIndexThatDoesNotFitIsDiscarded: a build that waited would keep the nodes too full for writes.
func TestIndexThatDoesNotFitIsDiscarded(t *testing.T) {
	const indexed = `local rows = state.map("rows", { %s })
		return { name = "indexed", version = %d, commands = {
		  fill = function(n) for i = 1, n do rows:set(i, { a = string.rep("x", 300) .. i }) end end } }`
	o := Options{Nodes: 3, Script: fmt.Sprintf(indexed, "", 1)}
	withHosting(t, o, func(t *testing.T, h hosting) {
		p := padding{hoard{h, core.DefaultMachine}}
		p.Pass(5 * time.Second)
		p.Check(p.call(1, "fill", 6000))
		p.limitMemory(paddedMemory)
		file := filepath.Join(p.Dir, "indexed.lua")
		p.Check(os.WriteFile(file, fmt.Appendf(nil, indexed, `indexes = { a = { "a" } }`, 2), 0o600))
		operator(h).says("1", "script push "+file, "the build was cancelled")
		p.Pass(5 * time.Second)
		p.Check(p.call(1, "fill", 1))
		p.limitMemory(1 << 30)
		operator(h).says("1", "script push "+file, "OK version=2")
	})
}

// outgrowDisks begins a conversion whose rows do not fit the disks, and checks that it waits.
func (p padding) outgrowDisks() {
	p.t.Helper()
	p.grow(littleRoom * 5 / 4)
	p.wantIdle(roomWait)
	if p.hasFinding("no_snapshots", 1) {
		p.t.Errorf("the machine has grown to %d bytes, and no snapshot fits", p.replica(1).Size)
	}
}

func TestConversionWaitsForDiskSpace(t *testing.T) {
	withPadding(t, "padded", littleRoom, func(_ *testing.T, p padding) {
		p.outgrowDisks()
		p.restart(func(host *Host) { host.Disk = &Disk{Size: 1 << 30} })
		p.wantConverted()
	})
}

func TestTimerMakesRoomForAConversionThatWaits(t *testing.T) {
	withPadding(t, core.DefaultMachine, littleRoom, func(_ *testing.T, p padding) {
		p.Check(p.call(1, "toss_later", 1, paddedRows-20))
		p.outgrowDisks()
		p.Pass(20 * time.Second)
		p.wantConverted()
	})
}

func TestConversionContinuesAfterAnotherProgramHadTheDisks(t *testing.T) {
	withPadding(t, "padded", 4*littleRoom, func(_ *testing.T, p padding) {
		p.push(`return string.rep("x", 25000)`)
		for _, id := range p.Running() {
			p.Host(id).Disk.Seize()
			p.Host(id).SlowApply(2 * time.Second) // or it ends before the nodes measure their disks
		}
		p.Pass(20 * time.Second)
		if size := p.replica(1).Size; size >= paddedRows*25000 {
			p.t.Fatalf("got the size %d, want a conversion that has not ended", size)
		}
		for _, id := range p.Running() {
			p.Host(id).Disk.Release()
			p.Host(id).SlowApply(0)
		}
		p.wantConverted()
	})
}
