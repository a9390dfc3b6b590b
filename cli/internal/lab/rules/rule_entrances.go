package rules

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// mixed returns a call of a function that can both write and delete. It deletes if value is empty.
func (k ShelfKind) mixed(key, value string) Request {
	switch {
	case k == ScriptShelf && value == "":
		return commandOf("shift", quoted(key))
	case k == ScriptShelf:
		return commandOf("shift", quoted(key), quoted(value))
	case k == KVShelf && value == "":
		return commandOf("txn", "[]", fmt.Sprintf(`[{"op":"del","key":%q}]`, key))
	case k == KVShelf:
		return commandOf("txn", "[]", fmt.Sprintf(`[{"op":"put","key":%q,"value":%q}]`, key, value))
	case value == "":
		return commandOf("eval", `"return redis.call('del', KEYS[1])"`, `"1"`, quoted(key))
	}
	return commandOf("eval", `"redis.call('set', KEYS[1], ARGV[1])"`, `"1"`, quoted(key),
		quoted(value))
}

// DeleteByGrowingFunction offers the full machine some values of this length by a function that can
// also delete. Then it judges whether that function deletes a key, also with an idempotency key.
func (s *Space) DeleteByGrowingFunction(length int) {
	l, via := s.Large, s.Large.direct()
	if via == Redis && l.kind == KVShelf { // txn takes tables
		via = HTTP
	}
	keys := l.keys(func(i item) bool { return !i.mayLack })
	l.use(func(c *caller) {
		for _, key := range keys[:min(len(keys), 2)] {
			other := l.newKey(length)
			r := l.kind.mixed(other, strings.Repeat(l.valueOf(other, length)))
			if err := l.writeBy(c, via, other, r); err != nil {
				s.judgeRefusal(l, err)
			}
			r = l.kind.mixed(key, "")
			if key != keys[0] {
				r.Key = l.newID()
			}
			s.Empty.Succeeds("deletions by a function that has grown", l.deleteBy(c, via, key, r))
		}
	})
}

// AwaitDeferred judges whether the timers and answers that have found no room run without an
// operator. If there are any, it makes room: it deletes all keys, and theirs as they appear.
func (s *Space) AwaitDeferred() {
	l := s.Large
	waiting := l.keys(func(i item) bool { return i.isDeferred })
	if len(waiting) == 0 {
		return
	}
	l.use(func(c *caller) {
		remove := func(key string) {
			s.Empty.Succeeds("deletions", l.delete(c, key))
			l.change(key, func(i *item) { i.mayBe = true }) // another attempt to write it may wait
		}
		for _, key := range l.keys(func(i item) bool { return i.mayBe && !i.isDeferred }) {
			if !s.IsViolated() {
				remove(key)
			}
		}
		for end := time.Now().Add(patience); len(waiting) > 0 && time.Now().Before(end); {
			time.Sleep(time.Second)
			waiting = slices.DeleteFunc(waiting, func(key string) bool {
				got, _, _ := l.do(c, HTTP, queryOf("get", quoted(key))) // an error leaves it waiting
				if got != "" {
					remove(key)
					end = time.Now().Add(patience)
				}
				return got != ""
			})
		}
	})
	s.Room.Holds("deferred commands", len(waiting) == 0,
		"the writes of %v by %s have not run, although there is room", waiting, l.config.Entrance)
}

// ForgetDeferred records that the commands which waited for room were dropped.
func (s *Shelf) ForgetDeferred() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, i := range s.items {
		i.isDeferred = false
		s.items[key] = i
	}
}
