package behaviour

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Names and numbers that logs and snapshots depend on. The tests have their own copy, so that they
// notice a change.
const (
	fireCommand   = "@fire"
	answerCommand = "@answer"
	callsCommand  = "@calls"
	cancelCommand = "@cancel"
	progressQuery = "@progress"
	trialQuery    = "@trial"
	failuresTopic = "@timer"
	migratedName  = "@migrated"
	skippedCode   = "skipped"
	emptiedMark   = "TLOCKHAD"

	planMark     = 1 << 16  // added to the language of a push
	planRows     = 50_000   // that a plan compares
	manyRows     = 10_500   // more than the entry of a push converts
	oldLanguage  = 12       // the last with migrate, convert and rollback as fields of a script
	stepRows     = 1000     // of a build or a conversion
	rowsFreed    = 512      // without an owner, by each entry
	rowsFired    = 4096     // the same, by @fire
	minCallBytes = 16 << 20 // that any bound lets a call allocate
	exemptRoom   = 64 << 20 // beyond twice the size limit
)

// Copies of thresholds that are not replicated. Change each together with its original.
const (
	growthSlack   = 4 << 10
	maxTrialBytes = 16 << 10
	trialCalls    = 1024
	minUnfreed    = 4096
	paceBytes     = 8 << 20
	evalBytes     = 64 << 20
	partBytes     = 16
)

// inspected is a Machine, or a type that embeds one.
type inspected interface {
	Tap() tap.Machine
	Spent() (steps, bytes int64)
	Size() (bytes, limit int64)
}

func scriptOf(m inspected) *installed.Script {
	running, _ := m.Tap().Running()
	return running
}

func writerOf(m inspected) *script.Script {
	_, writer := m.Tap().Running()
	return writer
}

func spaceOf(m inspected) *state.Space {
	space, _ := m.Tap().State()
	return space
}

func effectsOf(m inspected) *effects.Store {
	_, store := m.Tap().State()
	return store
}

func spentBy(m inspected) (used script.Usage) {
	used.Steps, used.Bytes = m.Spent()
	return used
}

func sizeOf(m inspected) int64 {
	size, _ := m.Size()
	return size
}

func newMachine(tb testing.TB, src Source) *Machine {
	tb.Helper()
	return machineIn(tb, src, NewestLanguage)
}

// machineIn makes a machine that runs a script in a version of the language.
func machineIn(tb testing.TB, src Source, language uint32) *Machine {
	tb.Helper()
	m, err := New(src, configIn(language))
	if err != nil {
		tb.Fatal(err)
	}
	return m
}

func encode(tb testing.TB, name string, args ...any) []byte {
	tb.Helper()
	data, err := EncodeCall(name, args...)
	if err != nil {
		tb.Fatal(err)
	}
	return data
}

func one(tb testing.TB, script string) *Machine {
	return newMachine(tb, Source{Name: "one.lua", Text: []byte(script)})
}

func readSource(t *testing.T, path string) Source {
	t.Helper()
	src, err := ReadSource(path)
	if err != nil {
		t.Fatal(err)
	}
	return src
}

func must(tb testing.TB, data []byte, err error) []byte {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
	return data
}

func install(tb testing.TB, src Source) []byte {
	data, err := EncodeInstall(src)
	return must(tb, data, err)
}

func pushOver(tb testing.TB, m *Machine, src Source) []byte {
	data, err := EncodePush(src, scriptOf(m).Hash)
	return must(tb, data, err)
}

func rollbackOf(tb testing.TB, m *Machine) []byte {
	data, err := EncodeRollback(scriptOf(m).Hash)
	return must(tb, data, err)
}

func planOf(tb testing.TB, src Source) []byte {
	data, err := EncodePlan(src, NewestLanguage)
	return must(tb, data, err)
}

// byName encodes a call whose arguments are texts: name, text, name, text.
func byName(function string, words ...string) []byte {
	c := byname.Call{Function: function}
	for i := 0; i < len(words); i += 2 {
		c.Arguments = append(c.Arguments,
			byname.Argument{Name: words[i], Value: value.AppendString(nil, words[i+1]), IsText: true})
	}
	return c.Append(nil)
}

func transaction(calls ...[]byte) []byte {
	b := batch.Batch{IsTransaction: true}
	for _, call := range calls {
		b.Items = append(b.Items, batch.Item{Kind: batch.Command, Data: call})
	}
	return b.Append(nil)
}

// redisCall encodes a command whose words are separated by spaces.
func redisCall(tb testing.TB, format string, args ...any) []byte {
	words := strings.Split(fmt.Sprintf(format, args...), " ")
	rest := make([]any, len(words)-1)
	for i := range rest {
		rest[i] = words[i+1]
	}
	data, err := EncodeCall(words[0], rest...)
	return must(tb, data, err)
}

func commandEntry(index core.Index, data []byte) core.Entry {
	return core.Entry{
		Position: core.Position{Term: 3, Index: index}, Kind: core.EntryCommand,
		Time: 1_700_000_000_000_000_000 + int64(index)*1_000_000, Data: data,
	}
}

func timedEntry(index, ms int64, data []byte) core.Entry {
	e := commandEntry(core.Index(index), data)
	e.Time = ms * 1e6
	return e
}

func apply(tb testing.TB, m *Machine, batch []core.Entry) []core.Result {
	tb.Helper()
	results, err := m.Apply(nil, batch)
	if err != nil || len(results) != len(batch) {
		tb.Fatalf("%d results for %d entries: %v", len(results), len(batch), err)
	}
	return results
}

func snapshotOf(tb testing.TB, m *Machine) []byte {
	tb.Helper()
	s, err := m.Snapshot()
	if err != nil {
		tb.Fatal(err)
	}
	defer s.Release()
	var buf bytes.Buffer
	if n, err := s.WriteTo(&buf); err != nil || n != int64(buf.Len()) {
		tb.Fatalf("wrote %d of %d: %v", n, buf.Len(), err)
	}
	return buf.Bytes()
}

// restoredFrom is a machine that has m's snapshot.
func restoredFrom(t *testing.T, m *Machine, src Source) *Machine {
	t.Helper()
	restored := newMachine(t, src)
	if err := restored.Restore(bytes.NewReader(snapshotOf(t, m))); err != nil {
		t.Fatal(err)
	}
	if restored.Digest() != m.Digest() {
		t.Fatal("the digest of what was restored differs")
	}
	return restored
}

// leaver is a client that has left once it was asked more than patience times.
type leaver struct{ patience, asked int }

func (*leaver) Replied(uint64, core.Reply) {}

func (l *leaver) HasLeft(uint64) bool {
	l.asked++
	return l.asked > l.patience
}

func queryOnView(tb testing.TB, m *Machine, r core.Request) (result core.Result) {
	tb.Helper()
	v, err := m.View()
	if err != nil {
		tb.Fatal(err)
	}
	defer v.Release()
	v.(core.BatchView).QueryAll([]core.Request{r}, func(_ int, r core.Result) { result = r })
	return result
}

func show(tb testing.TB, data []byte) string {
	tb.Helper()
	v, err := DecodeValue(data)
	if err != nil {
		tb.Fatalf("result %x: %v", data, err)
	}
	b, err := json.Marshal(named(v))
	if err != nil {
		return fmt.Sprint(v)
	}
	return string(b)
}

func shown1(t *testing.T, r core.Result) string {
	t.Helper()
	if r.Failure != nil {
		return r.Failure.Error()
	}
	return show(t, r.Value)
}

// living is a machine with the log that it lives through.
type living struct {
	*Machine
	t     *testing.T
	index core.Index
}

func newLiving(t *testing.T, local Source) *living {
	t.Helper()
	m, err := NewEmpty(local, Config{Language: NewestLanguage})
	if err != nil {
		t.Fatal(err)
	}
	return &living{Machine: m, t: t}
}

func installedIn(t *testing.T, src Source, language uint32) *living {
	l := newLiving(t, src)
	data, err := EncodeInstallIn(src, language)
	l.do(must(t, data, err))
	return l
}

// withBounds returns a machine at core.LevelBounds that watches its growth.
func withBounds(t *testing.T, src Source, language uint32) *living {
	l := installedIn(t, src, language)
	l.SetLevel(core.LevelBounds)
	l.WatchGrowth(true)
	return l
}

// do carries out a call and shows what comes of it.
func (l *living) do(data []byte) string {
	l.t.Helper()
	l.index++
	return shown1(l.t, apply(l.t, l.Machine, []core.Entry{commandEntry(l.index, data)})[0])
}

func (l *living) want(data []byte, want string) {
	l.t.Helper()
	if got := l.do(data); !strings.HasPrefix(got, want) {
		l.t.Errorf("index %d: got %s, want %s", l.index, got, want)
	}
}

// wantNoTrace is want for what fails: nothing changes.
func (l *living) wantNoTrace(data []byte, want string) {
	l.t.Helper()
	before := snapshotOf(l.t, l.Machine)
	l.want(data, want)
	if !bytes.Equal(before, snapshotOf(l.t, l.Machine)) {
		l.t.Errorf("index %d: %s: it left a trace", l.index, want)
	}
}

func (l *living) call(name string, args ...any) string {
	l.t.Helper()
	return l.do(encode(l.t, name, args...))
}

func (l *living) ask(name string, args ...any) string {
	l.t.Helper()
	return shown1(l.t, l.Query(encode(l.t, name, args...)))
}

func (l *living) wantAnswer(want, name string, args ...any) {
	l.t.Helper()
	if got := l.ask(name, args...); !strings.Contains(got, want) {
		l.t.Errorf("%s%v: got %s, want %s", name, args, got, want)
	}
}

// restart continues with a machine that is restored from a snapshot.
func (l *living) restart() {
	l.t.Helper()
	next := newLiving(l.t, l.Local()).Machine
	if err := next.Restore(bytes.NewReader(snapshotOf(l.t, l.Machine))); err != nil {
		l.t.Fatal(err)
	}
	if next.Digest() != l.Digest() {
		l.t.Fatal("the digest of what was restored differs")
	}
	l.Machine = next
}

// step fires once, and reports whether that was due.
func (l *living) step() bool {
	_, due := l.NextTimer()
	l.do(Fire())
	return due
}

func (l *living) finish() (steps int) {
	for l.step() {
		steps++
	}
	return steps
}

func (l *living) prepare(src Source) string {
	data, err := EncodePrepare(src, scriptOf(l).Hash)
	return l.do(must(l.t, data, err))
}

// expect makes calls, each followed by the beginning of its answer.
func (l *living) expect(pairs ...string) {
	l.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		name, _, _ := strings.Cut(pairs[i][2:], `"`)
		got, data := "", sent(l.t, pairs[i])
		if _, isQuery := writerOf(l).Queries[name]; isQuery {
			got = shown1(l.t, l.Query(data))
		} else if f := l.Admit(data); f != nil {
			got = f.Error()
		} else {
			got = l.do(data)
		}
		if !strings.HasPrefix(got, pairs[i+1]) {
			l.t.Errorf("%s: got %s, want %s", pairs[i], got, pairs[i+1])
		}
	}
}

func (l *living) pushNewest(src Source) []byte { return l.pushIn(src, NewestLanguage) }

func (l *living) pushIn(src Source, language uint32) []byte {
	data, err := EncodePushIn(src, scriptOf(l).Hash, language)
	return must(l.t, data, err)
}

// oneWay returns the field migrations, with one that has these functions.
func oneWay(functions string, discards ...string) string {
	list := strings.Trim(strings.ReplaceAll(fmt.Sprintf("%q", discards), " ", ","), "[]")
	return `migrations = { { name = "m", rollback = false, discards = {` + list + `}, ` + functions +
		" } },"
}

func (l *living) upgradeTo(language uint32) {
	data, err := EncodeUpgrade(scriptOf(l).Hash, language)
	l.want(must(l.t, data, err), "{")
}

// limitTo sets a limit of so many bytes more than the state has.
func (l *living) limitTo(more int64) {
	size, _ := l.Size()
	l.SetMaxSize("shop", size+more)
}

// calls returns the pending or the held calls.
func (l *living) calls(isHeld bool) (all []OutsideCall) {
	l.t.Helper()
	for q, more := (CallsQuery{IsHeld: isHeld, Limit: 2}), true; more; {
		page, next, err := DecodeCalls(l.Query(EncodeCallsQuery(q)).Value)
		if err != nil {
			l.t.Fatal(err)
		}
		if all, more = append(all, page...), next; more {
			q.After = page[len(page)-1].ID
		}
	}
	return all
}

func (l *living) wantLoad(pending, held int) {
	l.t.Helper()
	o, _ := l.Outbox()
	o.Loads = append(o.Loads[:len(o.Loads):len(o.Loads)], ServiceLoad{})
	if got := o.Loads[0]; got.Pending != pending || got.Held != held ||
		len(l.calls(false)) != pending || len(l.calls(true)) != held {
		l.t.Errorf("got %+v, want %d pending and %d held", got, pending, held)
	}
}

// now returns the time of the last entry; see commandEntry.
func (l *living) now() int64 { return 1_700_000_000_000 + int64(l.index) }

// fireNext fires the next timer at its time, and returns how many milliseconds have passed.
func (l *living) fireNext() int64 {
	l.t.Helper()
	due, ok := l.NextTimer()
	if !ok {
		l.t.Fatal("there is no timer")
	}
	passed := max(due-l.now(), 1)
	l.index += core.Index(passed - 1)
	l.do(Fire())
	return passed
}

func (l *living) wantTimers(pending, held int) {
	l.t.Helper()
	answer, _ := DecodeValue(l.Query(encode(l.t, names.Timers, 0)).Value)
	fields, _ := answer.(map[string]any)
	gotHeld, _ := fields["held_count"].(int64)
	if fields["count"] != int64(pending) || int(gotHeld) != held || l.TimerStatus().Held != held {
		l.t.Errorf("index %d: got %v and %+v, want %d pending and %d held", l.index, answer,
			l.TimerStatus(), pending, held)
	}
}

// configIn returns the Config of a version of the language, with a seed if math.random needs one.
func configIn(language uint32) Config {
	if language < 13 {
		return Config{Language: language}
	}
	return Config{Language: language, Seed: Seed{1}}
}
