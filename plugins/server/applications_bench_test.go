package server

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// startThree starts three nodes in this process, and returns one once its script has answered.
func startThree(b *testing.B, c Config) (n *Node) {
	c.Transports = []Plugin{{Name: "memory", Options: map[string]string{"network": b.TempDir()}}}
	for c.ID = 1; c.ID <= 3; c.ID++ {
		c.Dir, c.Listen, c.APIListen = b.TempDir(), fmt.Sprint("127.0.0.1:", c.ID), "127.0.0.1:0"
		c.Peers = nil
		for _, id := range []core.NodeID{c.ID%3 + 1, (c.ID+1)%3 + 1} {
			c.Peers = append(c.Peers, Peer{ID: id, Addr: fmt.Sprint("127.0.0.1:", id)})
		}
		node := must(Start(b.Context(), c))
		b.Cleanup(func() { _ = node.Close() })
		n = node
	}
	valueOf(b, n, core.RequestQuery, "@script")
	return n
}

// BenchmarkOutsideCalls measures calls from their command to their applied answer, on three nodes
// with logs on disk, and a server that answers at once.
func BenchmarkOutsideCalls(b *testing.B) {
	var requests, paid atomic.Int64
	c := paying(b, func(http.ResponseWriter, *http.Request) { requests.Add(1) })
	n := startThree(b, c)
	b.ResetTimer()
	var clients sync.WaitGroup
	for range 16 {
		clients.Go(func() { // ends with the last command
			for paid.Add(1) <= int64(b.N) {
				if got := valueOf(b, n, core.RequestCommand, "pay"); !strings.HasPrefix(got, "bank:") {
					b.Error(got)
				}
			}
		})
	}
	clients.Wait()
	for poll := time.Tick(time.Millisecond); !b.Failed(); <-poll {
		if valueOf(b, n, core.RequestQuery, "answers") == fmt.Sprint(b.N) {
			break
		}
	}
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "calls/s")
	b.ReportMetric(float64(requests.Load())/float64(b.N), "requests/call")
}

// ledgerOf returns a script with the options of its map, and further fields.
func ledgerOf(version int, options, more string) scripting.Source {
	return scripting.Source{Name: "ledger.lua", Text: fmt.Appendf(nil, `
local rows = state.map("rows", { %s })
return { name = "ledger", version = %d, commands = {
  fill = function(lo) for k = lo, lo + 999 do rows:set(k, { a = k %% 7, b = k }) end end,
  write = function() rows:set(0, { a = 0, b = 0 }) return "OK" end }, %s }`,
		options, version, more)}
}

// longestWait writes until work returns. It returns the longest write in milliseconds.
func longestWait(b *testing.B, n *Node, work func()) float64 {
	var longest time.Duration
	var isDone atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() { // ended by isDone
		for !isDone.Load() {
			began := time.Now()
			if got := valueOf(b, n, core.RequestCommand, "write"); got != "OK" {
				b.Error(got)
				return
			}
			longest = max(longest, time.Since(began))
		}
	})
	work()
	isDone.Store(true)
	writer.Wait()
	return longest.Seconds() * 1e3
}

// BenchmarkWritesDuringSteps reports the longest write on three nodes while a million rows get an
// index or are converted, the longest in as much time afterwards, and the growth of a node's heap.
func BenchmarkWritesDuringSteps(b *testing.B) {
	for name, next := range map[string]scripting.Source{
		"build": ledgerOf(2, `indexes = { ab = { "a", "b" } }`, ""),
		"convert": ledgerOf(2, "", `migrations = { { name = "c", rollback = false,
			convert = { rows = function(row) row.c = 0 return row end } } }`),
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				measureSteps(b, next)
			}
		})
	}
}

func measureSteps(b *testing.B, next scripting.Source) {
	const rows = 1_000_000
	first, file := ledgerOf(1, "", ""), filepath.Join(b.TempDir(), "ledger.lua")
	if err := os.WriteFile(file, first.Text, 0o600); err != nil {
		b.Fatal(err)
	}
	n := startThree(b, Config{Machine: Plugin{Options: map[string]string{"script": file}}})
	do := func(kind core.RequestKind, data []byte) map[string]any {
		reply := must(n.Do(b.Context(), core.Request{Kind: kind, Data: data}))
		fields, _ := must(value.ToAny(reply.Result.Value)).(map[string]any)
		return fields
	}
	await := func(isDone func(progress string) bool) {
		query, poll := must(scripting.EncodeProgress()), time.Tick(100*time.Millisecond)
		for !isDone(fmt.Sprint(do(core.RequestQuery, query))) {
			<-poll
		}
	}
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	for lo := 1; lo <= rows; lo += 1000 {
		do(core.RequestCommand, must(scripting.EncodeCall("fill", lo)))
	}
	from, before, began := sha256.Sum256(first.Text), heap(), time.Now()
	b.ReportMetric(longestWait(b, n, func() {
		do(core.RequestCommand, must(scripting.EncodePrepare(next, from)))
		await(func(progress string) bool { return !strings.Contains(progress, "complete:false") })
		do(core.RequestCommand, must(scripting.EncodePushIn(next, from, scripting.NewestLanguage)))
		await(func(progress string) bool { return !strings.Contains(progress, "done:") })
	}), "longest-ms")
	took := time.Since(began)
	b.ReportMetric(took.Seconds(), "steps-s")
	b.ReportMetric((heap()-before)/3/rows, "B/row")
	b.ReportMetric(longestWait(b, n, func() { <-time.After(took) }), "calm-longest-ms")
}
