package replay_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
	"github.com/tidelock-raft/tidelock/scripting/replay"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// tape is a log with what a machine without a listener has made of it. Each replay must agree.
type tape struct {
	t        *testing.T
	src      scripting.Source
	language uint32
	machine  *scripting.Machine
	entries  []tapeEntry

	// For the next entry.
	now          int64 // in milliseconds
	user, claims string
	setUp        func(*scripting.Machine)
}

type tapeEntry struct {
	core.Entry
	user, claims string
	setUp        func(*scripting.Machine) // called before the entry; may be nil
	want         tapeOutcome
}

type tapeOutcome struct {
	Failure      core.Failure
	Value        string
	Steps, Bytes int64
	Digest       uint64
	Size, Timer  int64
}

// tapeSource returns a script. Each pair of edits is a text in it and its replacement.
func tapeSource(t *testing.T, text string, edits ...string) scripting.Source {
	t.Helper()
	for edit := range slices.Chunk(edits, 2) {
		if !strings.Contains(text, edit[0]) {
			t.Fatalf("the script lacks %q", edit[0])
		}
		text = strings.Replace(text, edit[0], edit[1], 1)
	}
	return scripting.Source{Name: "s.lua", Text: []byte(text)}
}

func newTape(t *testing.T, src scripting.Source, language uint32) *tape {
	p := &tape{t: t, src: src, language: language, now: luatest.StartTime}
	p.machine = p.open(src)
	t.Cleanup(func() { _ = p.machine.Close() })
	return p
}

func (p *tape) open(src scripting.Source) *scripting.Machine {
	p.t.Helper()
	m, err := scripting.New(src, scripting.Config{
		Readers: 1, Language: p.language, Seed: scripting.Seed{1},
	})
	if err != nil {
		p.t.Fatal(err)
	}
	if p.language == scripting.NewestLanguage {
		m.SetLevel(core.LevelStandingBounds)
	}
	return m
}

func (p *tape) must(data []byte, err error) []byte {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
	return data
}

func (p *tape) encode(name string, args ...any) []byte {
	return p.must(scripting.EncodeCallIn(p.language, name, args...))
}

// next returns the entry after the last one.
func (p *tape) next() core.Entry {
	at := core.Position{Term: 1, Index: core.Index(len(p.entries) + 1)}
	return core.Entry{Position: at, Kind: core.EntryCommand, Time: p.now * 1e6}
}

// add appends an entry, and returns its outcome.
func (p *tape) add(data []byte) tapeOutcome {
	e := tapeEntry{Entry: p.next(), user: p.user, claims: p.claims, setUp: p.setUp}
	e.Data, p.setUp = data, nil
	e.prepare(p.machine)
	e.want = p.apply(p.machine, &e)
	p.entries = append(p.entries, e)
	return e.want
}

// call appends a call that must succeed, and returns its result.
func (p *tape) call(name string, args ...any) any {
	p.t.Helper()
	o := p.add(p.encode(name, args...))
	v, err := scripting.DecodeValue([]byte(o.Value))
	if err != nil {
		p.t.Fatalf("%s%v: %v", name, args, o.Failure)
	}
	return v
}

// fails appends an entry that must fail with a code.
func (p *tape) fails(code string, data []byte) {
	p.t.Helper()
	if got := p.add(data).Failure; got.Code != code {
		p.t.Fatalf("entry %d: got %+v, want %q", len(p.entries), got, code)
	}
}

func (p *tape) command(name string, args ...any) batch.Item {
	return batch.Item{Kind: batch.Command, Data: p.encode(name, args...)}
}

func (p *tape) query(name string, args ...any) batch.Item {
	return batch.Item{Kind: batch.Query, Data: p.encode(name, args...)}
}

func tapeBatch(isTransaction bool, items ...batch.Item) []byte {
	return batch.Batch{IsTransaction: isTransaction, Items: items}.Append(nil)
}

func (p *tape) push(src scripting.Source) {
	p.t.Helper()
	running, _ := p.machine.Running()
	p.fails("", p.must(scripting.EncodePushIn(src, running.Hash, p.language)))
}

// advance lets time pass, and appends some of the entries that are due.
func (p *tape) advance(ms int64) {
	const most = 20
	to := p.now + ms
	for range most {
		due, ok := p.machine.NextTimer()
		if !ok || due > to {
			break
		}
		p.now = max(p.now, due)
		p.add(scripting.Fire())
	}
	p.now = to
}

func (e *tapeEntry) prepare(m *scripting.Machine) {
	if e.setUp != nil {
		e.setUp(m)
	}
}

func (p *tape) apply(m *scripting.Machine, e *tapeEntry) tapeOutcome {
	r, err := m.ApplyWithClaims(nil, []core.Entry{e.Entry}, []string{e.user}, []string{e.claims})
	if err != nil {
		p.t.Fatalf("entry %d: %v", e.Index, err)
	}
	o := tapeOutcome{Value: string(r[0].Value), Digest: m.Digest()}
	if r[0].Failure != nil {
		o.Failure = *r[0].Failure
	}
	o.Steps, o.Bytes = m.Spent()
	o.Size, _ = m.Size()
	o.Timer, _ = m.NextTimer()
	return o
}

// repeat applies an entry, which must end as it did without a listener.
func (p *tape) repeat(m *scripting.Machine, e *tapeEntry) {
	p.t.Helper()
	if got := p.apply(m, e); got != e.want {
		p.t.Fatalf("entry %d, %q:\ngot  %+v\nwant %+v", e.Index, e.Data, got, e.want)
	}
}

// tapeReport is a Report with each call that differs.
type tapeReport struct {
	replay.Report
	err     error
	indexes []core.Index
	calls   []string // index, function and fields
	details []string
}

// compare compares the entries from an index on with another script.
func (p *tape) compare(src scripting.Source, from core.Index) (r tapeReport) {
	p.t.Helper()
	m := p.open(p.src)
	defer m.Close()
	for i := range from - 1 {
		p.entries[i].prepare(m)
		p.repeat(m, &p.entries[i])
	}
	c := replay.Compare(m, src)
	*c.OnDifference() = func(index core.Index, function string, differences []replay.Difference) {
		var fields []string
		for _, d := range differences {
			fields = append(fields, d.Field)
		}
		slices.Sort(fields)
		r.indexes = append(r.indexes, index)
		r.calls = append(r.calls, fmt.Sprintf("%d %s: %s", index, function,
			strings.Join(slices.Compact(fields), ", ")))
		r.details = append(r.details, fmt.Sprint(index, " ", function, " ", differences))
	}
	for _, e := range p.entries[from-1:] {
		e.prepare(m)
		c.Next(&e.Entry)
		p.repeat(m, &e)
	}
	r.Report, r.err = c.End(new(p.next()))
	return r
}

// differs checks which calls differ in another script, from an index on.
func (p *tape) differs(src scripting.Source, from core.Index, want ...string) replay.Report {
	p.t.Helper()
	r := p.compare(src, from)
	if r.err != nil || r.Calls == 0 || r.Differ != len(want) || !reflect.DeepEqual(r.calls, want) {
		p.t.Errorf("got %v, %d of %d calls:\n%s\nwant:\n%s\ndetails:\n%s", r.err, r.Differ, r.Calls,
			strings.Join(r.calls, "\n"), strings.Join(want, "\n"), strings.Join(r.details, "\n"))
	}
	return r.Report
}

// explain explains every entry, and returns the number of calls that differ.
func (p *tape) explain(o replay.Options) (differ int) {
	p.t.Helper()
	m := p.open(p.src)
	defer m.Close()
	for _, e := range p.entries {
		e.prepare(m)
		x, err := replay.Explain(m, &e.Entry, o, func() error {
			p.repeat(m, &e)
			return nil
		})
		if err != nil {
			p.t.Fatalf("explain entry %d: %v", e.Index, err)
		}
		differ += x.Differ
	}
	return differ
}

// isNeutral checks that no tool changes the log's outcomes, or finds that the script differs from
// itself.
func (p *tape) isNeutral() {
	p.t.Helper()
	p.explain(replay.Options{})
	if n := p.explain(replay.Options{Script: &p.src}); n > 0 {
		p.t.Errorf("%d explained calls differ in the same script", n)
	}
	p.differs(p.src, 1)
}
