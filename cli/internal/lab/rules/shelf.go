package rules

import (
	"crypto/sha256"
	_ "embed" // for the script
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

//go:embed shelf.lua
var shelfScript string

// ShelfKind is a machine that stores keys and values.
type ShelfKind uint8

// The kinds of shelves.
const (
	ScriptShelf ShelfKind = iota // like kv, but its commands have other names
	KVShelf
	RedisShelf
)

// Script returns the script of the machine.
func (k ShelfKind) Script() string {
	switch k {
	case KVShelf:
		return string(scripting.NewestKV().Text)
	case RedisShelf:
		return string(scripting.NewestRedis().Text)
	}
	return shelfScript
}

// commands returns the names of the commands that write and delete.
func (k ShelfKind) commands(via Entrance) (put, del string) {
	switch {
	case k == ScriptShelf:
		return "stow", "scrap"
	case k == RedisShelf && via == Redis:
		return "set", "del"
	}
	return "put", "del"
}

const (
	// serviceTime is how long a request is repeated that has to succeed. It allows for elections, and
	// for a leader that is busy until a snapshot has freed the log.
	serviceTime = 8 * time.Second
	// partBytes is the length of the part from which a deferred command makes a value.
	partBytes = 16
)

// Shelf is a client of a machine of some ShelfKind, and what that machine must hold. A key always
// gets the same value. Its methods may be called from several goroutines.
type Shelf struct {
	*Workload
	name string
	kind ShelfKind

	mu    sync.Mutex
	count int
	calls int // commands that may have run
	items map[string]item
}

// item is what is known about a key.
type item struct {
	length         int
	mayBe, mayLack bool
	isDeferred     bool // its first write was accepted, and had not run when its client gave up
}

// NewShelf returns a client of an empty machine, which uses the entrance of c.
func NewShelf(c Config, t Truth, machine string, kind ShelfKind) *Shelf {
	w := newWorkload(c, t)
	w.setMachine(machine)
	return &Shelf{Workload: w, name: machine, kind: kind, items: map[string]item{}}
}

// refusal is a reply that is not Done, as an error.
type refusal struct{ Call }

func (r refusal) Error() string {
	return fmt.Sprintf("%s by %s at %v: %s, %.600q", r.Function, r.Via, r.At, r.Outcome, r.Text)
}

// isNoRoom reports whether a command was certainly refused for a full disk or machine. The port for
// routes does not tell visitors about disks, and a deferred command is held.
func isNoRoom(err error) bool {
	r, ok := errors.AsType[refusal](err)
	return ok && (lacksRoom(r.Code) || r.Code == codeMachineFull || r.Code == codeDeferred ||
		r.Via.UsesRoutes() && r.Code == "unavailable")
}

// lacksRoom reports whether a code is that of a leader's refusal for a full disk or memory.
func lacksRoom(code string) bool { return code == core.CodeDiskFull || code == core.CodeMemoryFull }

// do sends a request until it is done or refused for good, for at most serviceTime. mayHaveRun says
// that an attempt had an unknown outcome.
func (s *Shelf) do(c *caller, via Entrance, r Request) (text string, mayHaveRun bool, err error) {
	if via == Redis {
		r.Args = slices.Clone(r.Args)
		for i, a := range r.Args {
			r.Args[i] = strings.Trim(a, `"`)
		}
	}
	for end := time.Now().Add(serviceTime); ; time.Sleep(retryPause) {
		call := c.send(via, c.anywhere(), r)
		mayHaveRun = mayHaveRun || call.Outcome == Unknown
		if call.Outcome == Done {
			return strings.Trim(call.Text, `"`), mayHaveRun, nil
		}
		if err = (refusal{call}); call.Outcome == Refused || isNoRoom(err) || time.Now().After(end) {
			return "", mayHaveRun, fmt.Errorf("machine %s: %w", s.name, err)
		}
	}
}

// valueOf returns the value of a key as a part and its repetitions. Unless the command is deferred,
// the value cannot be compressed by more than half.
func (s *Shelf) valueOf(key string, length int) (part string, times int) {
	times = 1
	if s.config.Entrance.IsDeferred() {
		length, times = partBytes, max(length/partBytes, 1)
	}
	random := make([]byte, length/2)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(key))).Read(random) // it never fails
	return "v" + hex.EncodeToString(random)[1:], times
}

// add writes a new key.
func (s *Shelf) add(c *caller, length int) error { return s.write(c, s.newKey(length)) }

// newKey returns a key that was never written.
func (s *Shelf) newKey(length int) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count++
	key := fmt.Sprintf("k%06d", s.count)
	s.items[key] = item{length: length, mayLack: true}
	return key
}

func (s *Shelf) write(c *caller, key string) error {
	part, times := s.valueOf(key, s.item(key).length)
	put, _ := s.kind.commands(s.config.Entrance)
	r := Request{Function: put, Args: []string{quoted(key), quoted(part)}}
	if times > 1 {
		r.Args = append(r.Args, fmt.Sprint(times))
	}
	return s.writeBy(c, s.config.Entrance, key, r)
}

// writeBy sends a request that writes a key.
func (s *Shelf) writeBy(c *caller, via Entrance, key string, r Request) error {
	_, mayHaveRun, err := s.do(c, via, r)
	last, _ := errors.AsType[refusal](err)
	s.change(key, func(i *item) {
		i.isDeferred = i.isDeferred || !i.mayBe && last.Code == codeDeferred
		i.mayBe, i.mayLack = i.mayBe || mayHaveRun || err == nil, i.mayLack && err != nil
	})
	return err
}

// direct returns the entrance for deletions. To defer a command takes room, so they then use HTTP.
func (s *Shelf) direct() Entrance {
	if s.config.Entrance.IsDeferred() {
		return HTTP
	}
	return s.config.Entrance
}

// delete deletes a key.
func (s *Shelf) delete(c *caller, key string) error {
	_, del := s.kind.commands(s.direct())
	return s.deleteBy(c, s.direct(), key, Request{Function: del, Args: []string{quoted(key)}})
}

// deleteBy sends a request that deletes a key.
func (s *Shelf) deleteBy(c *caller, via Entrance, key string, r Request) error {
	end := time.Now().Add(serviceTime)
	_, mayHaveRun, err := s.do(c, via, r)
	// The port for routes answers 503 both for a lack of room and for a leader that is busy.
	for via.UsesRoutes() && isNoRoom(err) && time.Now().Before(end) {
		time.Sleep(retryPause)
		var again bool
		_, again, err = s.do(c, via, r)
		mayHaveRun = mayHaveRun || again
	}
	s.change(key, func(i *item) {
		i.isDeferred = false
		i.mayBe, i.mayLack = i.mayBe && err != nil, i.mayLack || mayHaveRun || err == nil
	})
	return err
}

// verify reads a key, and compares its value.
func (s *Shelf) verify(c *caller, key string) error {
	i := s.item(key)
	got, _, err := s.do(c, s.config.Entrance,
		Request{Function: "get", Args: []string{quoted(key)}, IsQuery: true})
	if err == nil && !(got == "" && i.mayLack) &&
		!(i.mayBe && got == strings.Repeat(s.valueOf(key, i.length))) {
		err = fmt.Errorf("%s of machine %s is %.12q, want %+v", key, s.name, got, i)
	}
	return err
}

func (s *Shelf) item(key string) item {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.items[key]
}

func (s *Shelf) change(key string, f func(*item)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := s.items[key]
	f(&i)
	s.items[key] = i
	s.calls++
}

// keys returns the keys with a property, ascending.
func (s *Shelf) keys(has func(item) bool) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.items)), func(key string) bool {
		return !has(s.items[key])
	})
}

func mayBe(i item) bool { return i.mayBe }

// Forget records that the machine was replaced by a new one.
func (s *Shelf) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.items)
	s.calls = 0
}

// Residue returns how many bytes of its size the machine may keep for the calls so far, beside the
// values: the ids of deliveries, and the outcomes of deferred commands.
func (s *Shelf) Residue() int64 {
	const perCall = 320
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.config.Entrance; e != Webhook && !e.IsDeferred() {
		return 0
	}
	return perCall * int64(s.calls)
}

// use calls f with a caller of its own.
func (s *Shelf) use(f func(*caller)) {
	c := s.newCaller(rand.New(rand.NewPCG(s.config.Seed, uint64(s.ids.Add(1)))))
	defer c.close()
	f(c)
}
