package whole

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
)

const shelfOfTexts = `local rows = state.map("rows")
return { name = "shelf", version = 1, commands = {
  put = function(k, n) rows:set(k, string.rep("x", n)) return "stored" end,
  del = function(k) local had = rows:has(k) rows:delete(k) return had end,
  echo = function(n) return string.rep("x", n) end,
  length = function(a, b) return #a + #b end,
  build = function(n) local t = {} for i = 1, n do t[i] = string.rep("x", 1000000) end end } }`

func TestKeyedDeletionsPassWhereTheDiskLimitsKeys(t *testing.T) {
	small := func(c *server.Config) {
		c.StoreFS, c.DiskReserve = (&Disk{Size: 8 << 20}).Mount(c.Dir, c.Seed), 0
	}
	withFleet(t, 1, small, func(_ *testing.T, f *fleet) {
		f.CreateMachine("a", shelfOfTexts, 1)
		send := func(call, key, want string) {
			f.t.Helper()
			url := tenancy{fleet: f}.url(1, "a", "/commands/"+call)
			f.wantAnswer("POST", url, want, "Idempotency-Key", key)
			f.Pass(300 * time.Millisecond)
		}
		send("put?k=x&n:=1000", "put", "200")
		for i := range 12 {
			send("echo?n:=100000", fmt.Sprint(i), "")
		}
		const full = `503 {"error":"keys_full"`
		send("put?k=y&n:=1", "other", full)
		send("del?k=y", "delete", full)
		for range 2 {
			send("del?k=x", "delete", `200 {"value":true`)
		}
	})
}

func TestCallsAreBoundedByTheNodeWithTheLeastMemory(t *testing.T) {
	little := func(c *server.Config) {
		if c.ID == 1 {
			c.Development.Memory = func() (limit, used int64) { return 100 << 20, 50 << 20 }
		}
	}
	withFleet(t, 3, little, func(t *testing.T, f *fleet) {
		f.CreateMachine("a", shelfOfTexts, 3)
		f.Pass(3 * time.Second)
		send := func(call, want string) {
			t.Helper()
			f.wantAnswer("POST", tenancy{fleet: f}.url(2, "a", "/commands/"+call), want)
		}
		send("build?n:=5", "200")
		send("build?n:=40", `507 {"error":"memory-full","message":"the call allocates more than`)
		send("echo?n:=7000000", `507 {"error":"memory-full","message":"the result has more than`)
	})
}

func TestLargestCallHasRoomForItsBound(t *testing.T) {
	some := func(c *server.Config) {
		c.Development.Memory = func() (limit, used int64) { return 1 << 30, 0 }
	}
	o := Options{Nodes: 1, Script: shelfOfTexts, Adjust: some}
	withHosting(t, o, func(t *testing.T, h hosting) {
		h.Pass(5 * time.Second)
		call := must(scripting.EncodeCall("length", strings.Repeat("x", 3<<20), ""))
		call = must(scripting.EncodeCall("length", strings.Repeat("x", 3<<20),
			strings.Repeat("x", engine.MaxLargeCommandBytes-len(call)-4)))
		reply, err := h.Host(1).Do(t.Context(), core.Request{Kind: core.RequestCommand, Data: call})
		if len(call) != engine.MaxLargeCommandBytes || err != nil || reply.Result.Failure != nil {
			t.Errorf("a call of %d bytes: got %v, %v", len(call), reply.Result.Failure, err)
		}
	})
}

// boundsInLog returns the number of entries with a bound in the log of node 1.
func (h hosting) boundsInLog() (n int) {
	h.t.Helper()
	all := access.Encode(core.LogRequest{From: 1, To: h.Host(1).Group().LastIndex})
	asked := core.Request{Kind: core.RequestLog, Data: all}
	page := must(core.DecodeLogPage(must(h.Host(1).Do(h.limit(), asked)).Result.Value, 1))
	for i := range page.Entries {
		if session.HasBound(&page.Entries[i]) {
			n++
		}
	}
	return n
}

func TestOneBoundServesManyCallsOfATerm(t *testing.T) {
	var limit atomic.Int64
	limit.Store(100 << 20)
	o := Options{Nodes: 3, Script: shelfOfTexts, Adjust: func(c *server.Config) {
		c.Development.Memory = func() (_, used int64) { return limit.Load(), 50 << 20 }
	}}
	withHosting(t, o, func(t *testing.T, h hosting) {
		calls := func(wantBounds int, isRefused bool) {
			t.Helper()
			h.Pass(5 * time.Second)
			for i := range 20 {
				must(h.Host(1).Call(h.limit(), "put", fmt.Sprint(i), 10))
				h.Pass(100 * time.Millisecond)
			}
			_, err := h.Host(1).Call(h.limit(), "echo", 7<<20)
			if got := h.boundsInLog(); got != wantBounds || (err != nil) != isRefused {
				t.Errorf("got %d bounds and %v, want %d; refused: %t", got, err, wantBounds, isRefused)
			}
		}
		calls(1, true)

		asked := access.Encode(core.BackupRequest{Stream: 1})
		file := must(h.Host(1).Do(h.limit(), core.Request{Kind: core.RequestBackup, Data: asked}))
		if !bytes.Contains(file.Result.Value, []byte("TLOCKSE5")) {
			t.Error("the backup has no standing bound")
		}

		next := access.Encode(core.Transfer{To: h.Host(1).Group().Leader%3 + 1})
		must(h.Host(1).Do(h.limit(), core.Request{Kind: core.RequestTransfer, Data: next}))
		calls(2, true)
		limit.Store(64 << 30)
		calls(3, false) // the last one ends the bound
	})
}
