package session

import (
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// sizedReplies is a machine whose command is the size of its result. The results share memory.
type sizedReplies struct{ zeros []byte }

func (m *sizedReplies) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for i := range entries {
		n, _ := strconv.Atoi(string(entries[i].Data))
		if n > len(m.zeros) {
			m.zeros = make([]byte, n)
		}
		dst = append(dst, core.Result{Value: m.zeros[:n]})
	}
	return dst, nil
}

func (m *sizedReplies) Query([]byte) core.Result         { return core.Result{} }
func (m *sizedReplies) Close() error                     { return nil }
func (m *sizedReplies) Snapshot() (core.Snapshot, error) { return frozen(nil), nil }
func (m *sizedReplies) Restore(io.Reader) error          { return nil }
func (m *sizedReplies) Digest() uint64                   { return 1 }

// tenants is a machine with access control, for the user ann and the end users of app. Its time
// passes only by hand.
type tenants struct {
	*Machine
	t     *testing.T
	w     writer
	now   int64
	level core.FeatureLevel
	log   []core.Entry
}

func newTenants(t *testing.T, level core.FeatureLevel, shrink int) *tenants {
	y := &tenants{Machine: Wrap(new(sizedReplies)), t: t, now: 1e9, level: level}
	y.Shrink(shrink)
	y.SetLevel(level)
	y.do(y.w.change(access.AddUser, "ann"))
	y.do(y.w.change(access.AddUser, "app"))
	y.do(y.w.change(access.Enable, ""))
	return y
}

// Wall and Now implement core.Clock.
func (y *tenants) Wall() int64       { return y.now }
func (y *tenants) Now() core.Instant { return core.Instant(y.now) }

func (y *tenants) do(e core.Entry) core.Result {
	e.Time = y.now
	y.log = append(y.log, e)
	results, err := y.Apply(nil, []core.Entry{e})
	if err != nil {
		y.t.Fatal(err)
	}
	return results[0]
}

func (y *tenants) keyed(user, key string, size int) core.Entry {
	return as(user, 3, "", y.w.keyed(key, fmt.Sprint(size)))
}

func (y *tenants) key(user, key string, size int) *core.Failure {
	return y.do(y.keyed(user, key, size)).Failure
}

// fill adds keys until one is refused, and returns their number and the refusal.
func (y *tenants) fill(user string, size int, pause time.Duration) (int, *core.Failure) {
	for n := 0; ; n++ {
		if f := y.key(user, fmt.Sprint(y.w.index), size); f != nil {
			return n, f
		}
		y.now += int64(pause)
	}
}

// abandon opens a session and leaves a reply in it.
func (y *tenants) abandon(user string, size int) (id uint64) {
	y.do(as(user, 3, "", y.w.open()))
	id = uint64(y.w.index)
	y.do(as(user, 3, "", y.w.call(id, 1, 0, fmt.Sprint(size))))
	return id
}

func TestUserWhoIsAloneLeavesOnlyAReserve(t *testing.T) {
	for _, c := range []struct{ shrink, size, want int }{
		{1000, 0, 875}, {1, 4_000_000, 59}, {64, 16 << 10, 223},
	} {
		y := newTenants(t, core.LevelShares, c.shrink)
		y.key("ann", "old", 0)
		n, f := y.fill("app:bob", c.size, 0)
		if f.Code != CodeKeysFull || n < c.want-1 || n > c.want+1 {
			t.Errorf("%+v: got %d keys, then %v", c, n, f)
		}
		for _, user := range []string{"ann", "app:eve"} {
			if f := y.key(user, "new", 100); f != nil {
				t.Errorf("%+v: %s got %v", c, user, f)
			}
		}
		if f := y.key("ann", "old", 1); f == nil || f.Code != CodeKeyReused {
			t.Errorf("%+v: got %v for a key that must be known", c, f)
		}
	}
}

func TestKeysBelowTheLevelKeepTheirRule(t *testing.T) {
	y := newTenants(t, core.LevelShares-1, 1000)
	if n, _ := y.fill("app:bob", 0, 0); n != 1000 || y.key("ann", "k", 0) == nil {
		t.Errorf("got %d keys, want all 1000", n)
	}
}

func TestWithoutUsersAllKeysAreUsedAndNoMore(t *testing.T) {
	const size = 100 << 10
	w, m := &writer{}, Wrap(new(sizedReplies))
	m.Shrink(256)
	m.SetLevel(core.LevelShares)
	var batch []core.Entry
	for i := range 100 {
		batch = append(batch, w.keyed(fmt.Sprint(i), fmt.Sprint(size)))
	}
	apply(t, m, batch...)
	if m.keys.bytes < 1<<20 || m.keys.bytes > 1<<20+size {
		t.Errorf("got %d bytes, want 1 MiB and a part of one result", m.keys.bytes)
	}
}

func TestSeveralGreedyUsersLeaveRoom(t *testing.T) {
	y := newTenants(t, core.LevelShares, 50)
	for i := range 20 {
		y.fill(fmt.Sprint("app:", i), 0, 0)
	}
	if f := y.key("ann", "k", 0); f != nil {
		t.Error(f)
	}
}

func TestOneResultDoesNotTakeTheReserve(t *testing.T) {
	y := newTenants(t, core.LevelShares, 64)
	y.key("app:bob", "a", 2_000_000)
	y.key("app:bob", "b", 1_000_000)
	if first := y.key("app:bob", "c", 1_190_000); first != nil {
		t.Errorf("got %v, want the result", first)
	}
	if again := y.key("app:bob", "c", 1_190_000); again == nil || again.Code != CodeReply {
		t.Errorf("got %v, want %s", again, CodeReply)
	}
	if f := y.key("ann", "k", 100_000); f != nil {
		t.Error(f)
	}
}

func TestRefusalOfAKeySaysWhenToComeBack(t *testing.T) {
	for _, level := range []core.FeatureLevel{core.LevelShares - 1, core.LevelShares} {
		y := newTenants(t, level, 1000)
		y.fill("app:bob", 0, 700*time.Millisecond)
		y.fill("ann", 0, 300*time.Millisecond)
		for range 5 {
			_, f := y.fill("app:bob", 0, 0)
			wait := core.RetryAfter(f)
			y.now += int64(wait - 2*time.Second)
			if wait > 2*time.Second &&
				y.key("app:bob", "early", 0) == nil {
				t.Fatalf("level %d: there was room long before %v", level, f)
			}
			y.now += 2e9
			if again := y.key("app:bob", fmt.Sprint("at", y.now), 0); again != nil {
				t.Fatalf("level %d: got %v after %v", level, again, wait)
			}
		}
	}
	if core.RetryAfter(&core.Failure{Code: CodeKeysFull, Message: "7 keys; at most 1"}) != 0 {
		t.Error("a refusal of an earlier version has a time")
	}
}

func TestSessionsOfWhoeverHoldsMostAreEvicted(t *testing.T) {
	for _, c := range []struct{ shrink, size, times int }{
		{256, 0, 600}, {256, 20 << 10, 200}, {1, 0, MaxSessions + 10},
	} {
		for level, isKept := range map[core.FeatureLevel]bool{
			core.LevelShares - 1: false, core.LevelShares: true,
		} {
			y := newTenants(t, level, c.shrink)
			old := []uint64{y.abandon("ann", 10), y.abandon("app:eve", 10)}
			for range c.times {
				y.abandon("app:bob", c.size)
				if most := y.most.replyBytes + 16*(c.size+replyOverhead); isKept &&
					y.table.bytes > most || y.Len() > y.most.sessions {
					t.Fatalf("%+v: %d sessions with %d bytes", c, y.Len(), y.table.bytes)
				}
			}
			for _, id := range old {
				if got := y.table.byID[id] != nil; got != isKept {
					t.Errorf("%+v, level %d: session %d is kept: %t", c, level, id, got)
				}
			}
		}
	}
}

// TestSharesDependOnNeitherBatchesNorSnapshots applies random logs one by one, in batches, and with
// restores, while the level rises.
func TestSharesDependOnNeitherBatchesNorSnapshots(t *testing.T) {
	const shrink = 4096
	for seed := range uint64(20) {
		r, y := rand.New(rand.NewPCG(seed, 0)), newTenants(t, core.LevelShares-1, shrink)
		want, raised := make([]string, len(y.log)), len(y.log)+r.IntN(300)
		for len(y.log) < 900 {
			if len(y.log) == raised {
				y.SetLevel(core.LevelShares)
			}
			want = append(want, describe(y.do(y.randomEntry(r))))
		}
		twin := Wrap(new(sizedReplies))
		for at := 0; at < len(y.log); {
			if r.IntN(3) == 0 {
				twin = restored(t, twin, new(sizedReplies))
			}
			end := min(at+1+r.IntN(40), len(y.log))
			twin.Shrink(shrink)
			if at < raised {
				end = min(end, raised)
			} else {
				twin.SetLevel(core.LevelShares)
			}
			results, err := twin.Apply(nil, y.log[at:end])
			for i := range results {
				if got := describe(results[i]); err != nil || at+i >= 3 && got != want[at+i] {
					t.Fatalf("seed %d, entry %d: got %s, %v, want %s", seed, at+i, got, err, want[at+i])
				}
			}
			at = end
		}
		if twin.Digest() != y.Digest() {
			t.Fatalf("seed %d: the digests differ", seed)
		}
	}
}

func describe(r core.Result) string { return fmt.Sprint(len(r.Value), r.Failure) }

func (y *tenants) randomEntry(r *rand.Rand) core.Entry {
	user := []string{"ann", "app:bob", "app:bob", "app:eve"}[r.IntN(4)]
	size := []int{0, 10, 900, 5000, 20_000}[r.IntN(5)]
	y.now += r.Int64N([]int64{1e8, 1e9, 60e9}[r.IntN(3)])
	switch n := r.IntN(10); {
	case n < 4:
		return y.keyed(user, fmt.Sprint(r.IntN(200)), size)
	case n < 6 || y.Len() == 0:
		return as(user, 3, "", y.w.open())
	}
	s := y.table.newest
	for s.older != nil && r.IntN(4) > 0 {
		s = s.older
	}
	return as(s.user, 3, "",
		y.w.call(s.id, s.done+2+r.Uint64N(3), s.done+r.Uint64N(2), fmt.Sprint(size)))
}

// lead adds a key as a leader does.
func (y *tenants) lead(k *Keeper, user, key string, size int) *core.Failure {
	e := y.keyed(user, key, size)
	if f := k.Admit(y.Machine, core.RequestStamped, e.Data, y); f != nil {
		return f
	}
	defer k.Note(y.Machine)
	return y.do(e).Failure
}

// relieve applies the requests of a keeper.
func (y *tenants) relieve(k *Keeper) {
	k.Note(y.Machine)
	if k.IsShort() {
		for _, r := range k.Relieve(y.Machine, y.now) {
			y.do(y.w.entry(core.EntrySession, r.Data))
		}
		k.Note(y.Machine)
	}
}

func TestLeaderKeepsTheReserveOfKeys(t *testing.T) {
	const size, most = 10_000, 320 << 10
	k, all, refusal := NewKeeper(most), []*tenants{}, new(core.Failure)
	for range 4 {
		y := newTenants(t, core.ServedLevel, 1024)
		all, refusal = append(all, y), nil
		for i := 0; refusal == nil; i++ {
			refusal = y.lead(k, "app:bob", fmt.Sprint(i), size)
		}
	}
	y := all[len(all)-1]
	if keys, _ := k.Bytes(); keys > most || y.lead(k, "ann", "k", 100) != nil ||
		all[0].lead(k, "app:bob", "0", size) != nil {
		t.Errorf("with %d bytes, another user or a known key is refused", keys)
	}
	wait := core.RetryAfter(refusal)
	for _, each := range all {
		each.now += int64(wait)
		each.relieve(k)
	}
	f := y.lead(k, "app:bob", "later", size)
	if keys, _ := k.Bytes(); f != nil || keys > most/2 {
		t.Errorf("got %v with %d bytes after %v", f, keys, wait)
	}
}

func TestLeaderClosesTheSessionsOfWhoeverHoldsMost(t *testing.T) {
	const size, most = 9000, 320 << 10
	k, all := NewKeeper(most), []*tenants{}
	for range 4 {
		all = append(all, newTenants(t, core.ServedLevel, 1024))
		all[len(all)-1].abandon("ann", 10)
	}
	for i := range 400 {
		all[i%len(all)].abandon("app:bob", size)
		for _, y := range all {
			y.relieve(k)
		}
		if _, replies := k.Bytes(); replies > most {
			t.Fatalf("got %d bytes", replies)
		}
	}
	for _, y := range all {
		if y.table.oldest.user != "ann" {
			t.Error("the session of ann is gone")
		}
	}
}
