//go:build !race

package servertest_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
	_ "github.com/tidelock-raft/tidelock/transport/api/redisapi" // for the machine redis
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// These tests send requests to real nodes, and see in the heap profile which functions have run. So
// the paths need no counters. A function is in the profile only if something is allocated within
// it. A test that wants one to be absent also has a load that shows it, so that it fails when the
// function is renamed.

const (
	manyRows = 1500 // more than a collection that stays in the processor's cache
	clients  = 32
	compared = "../../../cli/internal/lab/compare/"
)

// ran is a set of functions.
type ran map[string]bool

// profile returns the functions that have allocated during a load.
func profile(load func()) ran {
	defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
	runtime.MemProfileRate = 1
	before := allocations()
	load()
	all := ran{}
	for stack, n := range allocations() {
		frames := runtime.CallersFrames((&runtime.MemProfileRecord{Stack0: stack}).Stack())
		for more := n > before[stack]; more; {
			var f runtime.Frame
			f, more = frames.Next()
			all[f.Function] = true
		}
	}
	return all
}

// allocations returns the number of allocations so far, by stack.
func allocations() map[[32]uintptr]int64 {
	runtime.GC()
	runtime.GC() // the profile is that of the collection before the last
	var records []runtime.MemProfileRecord
	n, ok := 0, false
	for !ok {
		records = make([]runtime.MemProfileRecord, 2*n)
		n, ok = runtime.MemProfile(records, true)
	}
	counts := map[[32]uintptr]int64{}
	for _, r := range records[:n] {
		counts[r.Stack0] += r.AllocObjects
	}
	return counts
}

// want checks that functions have run, and that those after a ! have not. It takes ends of names.
func (r ran) want(t *testing.T, functions ...string) {
	t.Helper()
	for _, f := range functions {
		name, isUnwanted := strings.CutPrefix(f, "!")
		if hasRun := r.has(name); hasRun == isUnwanted {
			t.Errorf("%s has run: got %v, want %v", name, hasRun, !isUnwanted)
		}
	}
}

func (r ran) has(name string) bool {
	for whole := range r {
		if strings.HasSuffix(whole, name) {
			return true
		}
	}
	return false
}

// wantCached checks that a load soon does without a function. An attempt may meet a cache that is
// still empty: that of a new leader, or of another interpreter.
func wantCached(t *testing.T, function string, load func() ran) {
	t.Helper()
	const attempts = 3
	for range attempts {
		if !load().has(function) {
			return
		}
	}
	t.Errorf("%s runs each time", function)
}

// together makes requests from 0 to n, some at a time.
func together(t *testing.T, n int, request func(i int) error) {
	var all sync.WaitGroup
	for first := range clients {
		all.Go(func() { // ends with its last request
			for i := first; i < n; i += clients {
				if err := request(i); err != nil {
					t.Errorf("request %d: %v", i, err)
					return
				}
			}
		})
	}
	all.Wait()
}

// calls profiles n commands, and queries n queries. args returns the arguments of each.
func calls(t *testing.T, c tidelock.Conn, n int, name string, args func(i int) []any) ran {
	return profile(func() {
		together(t, n, func(i int) error {
			_, err := tidelock.Call[any](t.Context(), c, name, args(i)...)
			return err
		})
	})
}

func queries[T any](t *testing.T, c tidelock.Conn, n int, name string, args ...any) ran {
	return profile(func() {
		together(t, n, func(int) error {
			_, err := tidelock.Query[T](t.Context(), c, name, args...)
			return err
		})
	})
}

func key(i int) string { return fmt.Sprint("key", i%manyRows) }

func TestKVTakesItsFastPaths(t *testing.T) {
	c, text := servertest.Start(t, ""), strings.Repeat("v", 1000)
	calls(t, c, manyRows, "put", func(i int) []any { return []any{key(i), text} }).
		want(t, "(*Machine).store", "!gocodec.appendReflected", "!(*accessors).Set")
	calls(t, c, 1, "put_all", func(int) []any {
		return []any{map[string]int{"a": 1, "b": 2}}
	}).want(t, "(*Bulk).StoreAll", "gocodec.appendReflected")
	queries[string](t, c, 10, "get", key(0)).
		want(t, "(*View).QueryAll", "(*Script).Found", "!(*interpreter).Invoke", "!gocodec.decodeFitted")

	calls(t, c, 1, "put", func(int) []any { return []any{"row", map[string]string{"a": text}} }).
		want(t, "(*accessors).Set")
	queries[map[string]string](t, c, 1, "get", "row").
		want(t, "(*interpreter).Invoke", "(*interpreter).deferRow", "!gocodec.decodeFitted")
}

func TestTransfersTakeTheirFastPaths(t *testing.T) {
	c := servertest.Start(t, compared+"system/machine.lua")
	accounts := func(i int) []any { return []any{key(2 * i), key(2*i + 1), 1} }
	calls(t, c, manyRows, "transfer", accounts).
		want(t, "(*prefetcher).add", "(*namedFields).make", "(*callSite).set",
			"!gocodec.appendReflected", "!gocodec.decodeFitted")
	// Each interpreter learns by itself, from one call in 127.
	queries[int](t, c, 128*(2+runtime.GOMAXPROCS(0)), "total", []string{key(1), key(2)}).
		want(t, "(*Fetcher).add")
}

func TestPagesTakeTheirFastPaths(t *testing.T) {
	type order struct {
		Customer string `msgpack:"customer"`
		Count    int    `msgpack:"count"`
	}
	type row struct {
		Key   int
		Value order
	}
	const customer = "a customer of the shop" // short strings share their allocations
	c := servertest.Start(t, compared+"shop/tidelock.lua")
	calls(t, c, 20, "place", func(int) []any { return []any{customer, "tea", 1} }).
		want(t, "(*namedFields).make")
	queries[[]row](t, c, 1, "newest", customer).
		want(t, "(*storedPage).append", "(*direct).record", "!gocodec.decodeFitted")
	queries[any](t, c, 1, "newest", customer).want(t, "(*direct).untyped", "!gocodec.decodeFitted")
	queries[[][2]any](t, c, 1, "newest", customer).want(t, "gocodec.decodeFitted")
}

func TestRedisTakesItsFastPaths(t *testing.T) {
	c := servertest.Start(t, "../../../scripting/machines/redis/redis.lua")
	link, err := net.Dial("tcp", strings.Split(c.Endpoints(), ",")[c.Leader()-1])
	if err != nil {
		t.Fatal(err)
	}
	defer link.Close()
	replies := bufio.NewReader(link)
	send := func(n int, reply string, command func(i int) []string) ran {
		var requests strings.Builder
		for i := range n {
			fmt.Fprintf(&requests, "*%d\r\n", len(command(i)))
			for _, word := range command(i) {
				fmt.Fprintf(&requests, "$%d\r\n%s\r\n", len(word), word)
			}
		}
		return profile(func() {
			got := make([]byte, n*len(reply))
			_, err := io.WriteString(link, requests.String())
			if err == nil {
				_, err = io.ReadFull(replies, got)
			}
			if err != nil || string(got) != strings.Repeat(reply, n) {
				t.Fatalf("got %.100q, %v, want %q", got, err, reply)
			}
		})
	}
	r := send(2*manyRows, "+OK\r\n", func(i int) []string { return []string{"SET", key(i), "v"} })
	r.want(t, "(*BatchRun).Run", "(*prefetcher).add", "(*accessors).Set", "api.(*batched).Submit")
	if runtime.GOOS == "linux" { // elsewhere all replies wait for the goroutine that writes
		r.want(t, "!(*output).enqueue")
	}
	large := strings.Repeat("v", 1<<20)
	send(1, fmt.Sprintf("$%d\r\n%s\r\n", len(large), large), func(int) []string {
		return []string{"ECHO", large}
	}).want(t, "(*output).enqueue")

	eval := func(int) []string { return []string{"EVAL_RO", "return 1", "0"} }
	send(1, ":1\r\n", eval).want(t, "lua.compileChunk")
	wantCached(t, "lua.compileChunk", func() ran { return send(1, ":1\r\n", eval) })
}

func TestNodeTakesItsFastPaths(t *testing.T) {
	var c *servertest.Cluster
	if r := profile(func() { c = servertest.Start(t, "") }); runtime.GOOS == "linux" {
		r.want(t, "aio.New", "socket.Wrap", "socket.WrapClient")
	}
	password, err := access.NewPassword("secret", 1)
	if err != nil {
		t.Fatal(err)
	}
	admin := []access.Grant{{Role: access.Admin}}
	for _, change := range []access.Change{
		{Op: access.AddUser, User: "ann", Password: password, Grants: admin}, {Op: access.Enable},
	} {
		data := access.Encode(access.Request{Change: &change})
		r := core.Request{Group: core.DefaultGroup, Kind: core.RequestAccess, Data: data}
		if _, err := c.Node(c.Leader()).Do(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}
	var user *tidelock.Client
	profile(func() {
		user, err = tidelock.DialConfig(t.Context(), tidelock.Config{
			Endpoints:   []string{strings.Split(c.Endpoints(), ",")[c.Leader()-1]},
			Credentials: &core.Credentials{User: "ann", Password: "secret"},
		})
	}).want(t, "pbkdf2.Key[...]")
	if err != nil {
		t.Fatal(err)
	}
	defer user.Close()
	wantCached(t, "pbkdf2.Key[...]", func() ran { return queries[any](t, user, 100, "get", "k") })
}
