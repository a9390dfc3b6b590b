package session

import (
	"fmt"
	"sort"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// usage is a number of keys with their size.
type usage struct{ keys, bytes int }

func (u usage) plus(o usage) usage  { return usage{u.keys + o.keys, u.bytes + o.bytes} }
func (u usage) minus(o usage) usage { return usage{u.keys - o.keys, u.bytes - o.bytes} }

// tally counts keys that have a result, so that it can tell how many will be left at a later time.
// Keys are added and removed in the order of their times.
type tally struct {
	added, removed usage
	seconds        []second // those in which the remaining keys were added, ascending
}

type second struct {
	start  int64 // in nanoseconds of log time
	before usage // tally.added before its first key
}

func (t *tally) add(k *key) {
	start := k.time - k.time%1e9
	if n := len(t.seconds); n == 0 || t.seconds[n-1].start < start {
		t.seconds = append(t.seconds, second{start, t.added})
	}
	t.added = t.added.plus(usage{1, k.size()})
}

func (t *tally) remove(k *key) {
	t.removed = t.removed.plus(usage{1, k.size()})
	if t.removed == t.added {
		*t = tally{}
	} else if len(t.seconds) > 1 && t.seconds[1].before == t.removed {
		t.seconds = t.seconds[1:]
	}
}

// held returns what is counted. t may be nil.
func (t *tally) held() usage {
	if t == nil {
		return usage{}
	}
	return t.added.minus(t.removed)
}

// at returns what is left at a time, and keys that have expired less than a second before. t may be
// nil.
func (t *tally) at(now int64) usage {
	if t == nil {
		return usage{}
	}
	switch i := sort.Search(len(t.seconds), func(i int) bool {
		return t.seconds[i].start+1e9 > now-KeyTime
	}); i {
	case len(t.seconds):
		return usage{}
	case 0:
		return t.held()
	default:
		return t.added.minus(t.seconds[i].before)
	}
}

// charge adds a key with its result to the tallies.
func (t *keyTable) charge(k *key) {
	t.all.add(k)
	if user := userOf(k.name.User); user != "" {
		own := t.byUser[user]
		if own == nil {
			own = new(tally)
			t.byUser[user] = own
		}
		own.add(k)
		if user != t.heaviest && own.held().bytes > t.byUser[t.heaviest].held().bytes {
			t.heaviest = user
		}
	}
}

// release undoes charge for the oldest key.
func (t *keyTable) release(k *key) {
	t.all.remove(k)
	user := userOf(k.name.User)
	if own := t.byUser[user]; own != nil {
		own.remove(k)
		if own.held().keys == 0 {
			delete(t.byUser, user)
		}
	}
}

// hasRoom reports whether a user who holds own of all keys may add one. Without access control,
// there is nobody to keep a reserve for.
func (l limits) hasRoom(user string, own, all usage) bool {
	if user == "" {
		return all.keys < l.keys && all.bytes < l.keyBytes
	}
	return access.IsWithinShare(own.keys, all.keys, l.keys) &&
		access.IsWithinShare(own.bytes, all.bytes, l.keyBytes)
}

// secondsUntilRoom returns after how many seconds a user may add a key, unless others add some.
func (m *Machine) secondsUntilRoom(user string, now int64) int {
	own := m.keys.byUser[user]
	return secondsUntil(now, func(then int64) bool {
		return m.most.hasRoom(user, own.at(then), m.keys.all.at(then))
	})
}

// secondsUntil returns after how many seconds enough keys will have expired for a condition.
func secondsUntil(now int64, holds func(then int64) bool) int {
	return sort.Search(KeyTime/1e9+1, func(s int) bool { return holds(now + int64(s)*1e9) })
}

// keysFull returns the refusal of a new key. With the empty user, it is that of a full table.
func (m *Machine) keysFull(user string, seconds int) *core.Failure {
	all := m.keys.all.held()
	reason := fmt.Sprintf("%d keys were used within an hour, with %d bytes; at most %d, with %d bytes",
		all.keys, all.bytes, m.most.keys, m.most.keyBytes)
	if own := m.keys.byUser[user].held(); user != "" {
		reason = fmt.Sprintf("user %s has used its share with %d keys and %d bytes: %s", user,
			own.keys, own.bytes, reason)
	}
	return comeBack(reason, seconds)
}

// comeBack returns a refusal of a key, with the time in the form that core.RetryAfter reads.
func comeBack(reason string, seconds int) *core.Failure {
	message := fmt.Sprintf("%s; retry after %d s", reason, max(seconds, 1))
	return &core.Failure{Code: CodeKeysFull, Message: message}
}
