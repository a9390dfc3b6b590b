package redisapi

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidwall/redcon"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The settings of the slow log.
const (
	slowMicrosSetting  = "slowlog-log-slower-than"
	slowEntriesSetting = "slowlog-max-len"

	defaultSlowMicros  = 10_000
	defaultSlowEntries = 128
	maxSlowEntries     = 10_000
)

// An entry has at most maxSlowWords of a command, and maxSlowBytes of each, as in Redis.
const maxSlowWords, maxSlowBytes = 32, 128

// slowLog keeps the newest of the commands that took long at this server.
type slowLog struct {
	threshold atomic.Int64 // in microseconds; negative: nothing is logged
	most      atomic.Int64 // the number of entries to keep

	mu      sync.Mutex
	entries []slowEntry // oldest first
	nextID  int64
}

type slowEntry struct {
	id, unix, micros int64
	words            []byte // an encoded array
	address, name    string // of the client
}

// isSlow reports whether a command that took so long is logged.
func (l *slowLog) isSlow(took time.Duration) bool {
	threshold := l.threshold.Load()
	return threshold >= 0 && took.Microseconds() >= threshold && l.most.Load() > 0
}

// add adds an entry without words. It reuses the memory of the entry that this displaces, because
// all commands are slow under overload. The caller holds mu.
func (l *slowLog) add(c *conn, began time.Time, took time.Duration) *slowEntry {
	e := slowEntry{
		id: l.nextID, unix: began.Unix(), micros: took.Microseconds(),
		address: c.address, name: *c.label.Load(),
	}
	if n := len(l.entries); n > 0 && int64(n) >= l.most.Load() {
		e.words, l.entries = l.entries[0].words[:0], l.entries[1:]
	}
	l.nextID, l.entries = l.nextID+1, append(l.entries, e)
	return &l.entries[len(l.entries)-1]
}

// trim drops the oldest entries beyond the limit.
func (l *slowLog) trim() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = slices.Clone(l.entries[max(len(l.entries)-int(l.most.Load()), 0):])
}

// setWords encodes a command of n words, which it gets in order from next.
func (e *slowEntry) setWords(n int, next func(i int) []byte) {
	e.words = redcon.AppendArray(e.words, min(n, maxSlowWords))
	for i := range min(n, maxSlowWords) {
		word := next(i)
		if i == maxSlowWords-1 && n > maxSlowWords {
			word = fmt.Appendf(nil, "... (%d more arguments)", n-i)
		} else if more := len(word) - maxSlowBytes; more > 0 {
			word = fmt.Appendf(nil, "%s... (%d more bytes)", word[:maxSlowBytes], more)
		}
		e.words = redcon.AppendBulk(e.words, word)
	}
}

// logSlowCommand logs a command of the API if it was slow and has no password.
func (c *conn) logSlowCommand(words []string, began time.Time) {
	l, took := &c.server.slow, time.Since(began)
	if !l.isSlow(took) || strings.EqualFold(words[0], "auth") || strings.EqualFold(words[0], "hello") {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(c, began, took).setWords(len(words), func(i int) []byte { return []byte(words[i]) })
}

// logSlowCalls logs the calls of a batch if that was slow.
func (c *conn) logSlowCalls(calls []call, began time.Time) {
	l, took := &c.server.slow, time.Since(began)
	if !l.isSlow(took) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	displaced := max(len(calls)-int(l.most.Load()), 0) // by the later calls
	l.nextID += int64(displaced)
	var name []byte
	for _, one := range calls[displaced:] {
		r := value.NewReader(one.data)
		head, _ := r.Next() // appendCall has encoded it
		l.add(c, began, took).setWords(head.Len, func(i int) []byte {
			from := r.Pos()
			_ = r.Skip()
			word := textOf(one.data[from:r.Pos()])
			if i == 0 && one.isUpper {
				name = appendUpper(name[:0], word)
				return name
			}
			return word
		})
	}
}

func endsInCapital(name []byte) bool {
	return len(name) > 0 && 'A' <= name[len(name)-1] && name[len(name)-1] <= 'Z'
}

func appendUpper(dst, name []byte) []byte {
	for _, b := range name {
		if 'a' <= b && b <= 'z' {
			b -= 'a' - 'A'
		}
		dst = append(dst, b)
	}
	return dst
}

// setting returns the variable for a setting of the slow log and its range, or nil.
func (l *slowLog) setting(name string) (v *atomic.Int64, least, most int64) {
	switch name {
	case slowMicrosSetting:
		return &l.threshold, -1, math.MaxInt64
	case slowEntriesSetting:
		return &l.most, 0, maxSlowEntries
	}
	return nil, 0, 0
}

// parseSetting parses the value of a setting that is a number.
func parseSetting(name, text string, least, most int64) (int64, error) {
	const failed = "ERR CONFIG SET failed (possibly related to argument '%s') - argument "
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil:
		return 0, errorf(failed+"couldn't be parsed into an integer", name)
	case n < least || n > most:
		return 0, errorf(failed+"must be between %d and %d inclusive", name, least, most)
	}
	return n, nil
}

func (c *conn) slowlogGet(args []string) error {
	count, err := strconv.Atoi(append(args, "10")[0])
	if err != nil || count < -1 {
		return errorf("ERR count should be greater than or equal to -1")
	}
	l := &c.server.slow
	l.mu.Lock()
	defer l.mu.Unlock()
	if count == -1 || count > len(l.entries) {
		count = len(l.entries)
	}
	c.w.array(count)
	for _, e := range slices.Backward(l.entries[len(l.entries)-count:]) {
		c.w.array(6)
		c.w.integer(e.id)
		c.w.integer(e.unix)
		c.w.integer(e.micros)
		c.w.raw(string(e.words))
		c.w.text(e.address, e.name)
	}
	return nil
}

func (c *conn) slowlogLen([]string) error {
	l := &c.server.slow
	l.mu.Lock()
	defer l.mu.Unlock()
	c.w.integer(int64(len(l.entries)))
	return nil
}

func (c *conn) slowlogReset([]string) error {
	l := &c.server.slow
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
	return c.ok()
}
