package replay_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
	"github.com/tidelock-raft/tidelock/scripting/replay"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// The recorded logs use every rule in which two versions of the language differ.
func TestToolsChangeNoRecordedLog(t *testing.T) {
	for recorded := uint32(6); recorded <= 9; recorded++ {
		dir := fmt.Sprintf("../testdata/language%d/", recorded)
		src, err := scripting.ReadSource(dir + "switches.lua")
		if err != nil {
			t.Fatal(err)
		}
		calls, err := os.ReadFile(dir + "calls.jsonl")
		if err != nil {
			t.Fatal(err)
		}
		for _, language := range []uint32{recorded, scripting.NewestLanguage} {
			t.Run(fmt.Sprint(recorded, " in ", language), func(t *testing.T) {
				p := newTape(t, src, language)
				// In version 6, a second call of module reads what the first has left in the interpreter.
				// Explain loads a new one, as a node does after a restart.
				for _, call := range slices.Compact(strings.Fields(string(calls))) {
					p.add(p.encode(strings.Trim(call, `[]"`)))
					p.now++
				}
				p.isNeutral()
			})
		}
	}
}

func TestToolsChangeNothingInAnyLanguage(t *testing.T) {
	for language := scripting.OldestLanguage; language <= scripting.NewestLanguage; language++ {
		t.Run(fmt.Sprint(language), func(t *testing.T) {
			f, err := luatest.LoadIn("../luatest/testdata/everything_test.lua", uint32(language))
			if err != nil {
				t.Fatal(err)
			}
			p := workloadTape(t, f, uint32(language), rand.New(rand.NewPCG(*workloadSeed, 3)), 60)
			p.isNeutral()
			p.differs(p.edited("\n", "\n\n\n"), 1)
		})
	}
}

func TestCandidateRunsInTheLanguageOfAPush(t *testing.T) {
	f, err := luatest.Load("../luatest/testdata/everything_test.lua")
	if err != nil {
		t.Fatal(err)
	}
	p := newTape(t, f.Machine, scripting.OldestLanguage)
	p.setUp = func(m *scripting.Machine) { m.SetLevel(core.LevelLanguage10) }
	p.call("set", "a", 1)
	p.call("later", 5, "b", 2)
	p.advance(10)
	p.fails("half", p.encode("half", "c", 3))
	p.add(p.must(scripting.EncodeCallIn(scripting.NewestLanguage, "text", map[string]any{})))
	p.explain(replay.Options{Script: &p.src})
	p.differs(p.src, 1, "5 text: result") // only the newer one keeps an empty object
	running, _ := p.machine.Running()
	p.fails("", p.must(scripting.EncodeUpgrade(running.Hash, scripting.NewestLanguage)))
	p.call("set", "a", 2)
	p.explain(replay.Options{})
	if r := p.compare(p.src, 1); r.err != nil || r.Push != 6 || r.Calls != 1 || r.Differ != 0 {
		t.Errorf("got %+v", r)
	}
}

// tapeCommands returns some commands about a key.
type tapeCommands func(p *tape, key string) []batch.Item

// limitedTape returns a log of some commands under limits that refuse a part of them.
func limitedTape(
	t *testing.T, src scripting.Source, language uint32, commands tapeCommands,
) (p *tape, refused int) {
	p = newTape(t, src, language)
	refusal := &core.Failure{Code: core.CodeMemoryFull, Message: "no room"}
	rng := rand.New(rand.NewPCG(*workloadSeed, 4))
	for i := range 80 {
		size, _ := p.machine.Size()
		if room := size + rng.Int64N(600); i%10 == 5 {
			p.setUp = []func(*scripting.Machine){
				func(m *scripting.Machine) { m.SetMaxSize("m", room) },
				func(m *scripting.Machine) { m.SetMaxSize("m", 0); m.SetBound(room, refusal) },
				func(m *scripting.Machine) { m.SetMemoryBound(room, room, 1) },
				func(m *scripting.Machine) { m.SetBound(-1, refusal) },
			}[i/10%4]
		}
		items := commands(p, fmt.Sprint("k", rng.IntN(30)))
		rng.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
		data := items[0].Data
		if language > scripting.OldestLanguage && rng.IntN(3) == 0 {
			data = tapeBatch(rng.IntN(2) == 0, items...)
		}
		if strings.HasSuffix(p.add(data).Failure.Code, "-full") {
			refused++
		}
		p.advance(20)
	}
	return p, refused
}

func TestToolsChangeNothingUnderLimits(t *testing.T) {
	long := strings.Repeat("x", 200)
	kv := func(p *tape, key string) []batch.Item {
		return []batch.Item{
			p.command("put", key, long), p.command("put", key+"x", long), p.command("del", key),
			p.command("put_all", map[string]any{key: long, key + "y": 1}),
		}
	}
	desk := func(p *tape, key string) []batch.Item {
		return []batch.Item{
			p.command("open", key, long), p.command("later", key), p.command("send"),
			p.command("lease", key), p.command("pay", key),
		}
	}
	redis := func(p *tape, key string) []batch.Item {
		return []batch.Item{
			p.command("set", key, long, "px", "90"), p.command("rpush", key+"l", long),
			p.command("del", key+"l"), p.command("hset", key+"h", "f", long),
		}
	}
	for name, c := range map[string]struct {
		src      scripting.Source
		language uint32
		commands tapeCommands
	}{
		"kv in 5": {scripting.Default(), 5, kv},
		"kv in 7": {scripting.Default(), 7, kv},
		"kv":      {scripting.NewestKV(), scripting.NewestLanguage, kv},
		"desk":    {tapeSource(t, deskScript), scripting.NewestLanguage, desk},
		"redis":   {scripting.NewestRedis(), scripting.NewestLanguage, redis},
	} {
		t.Run(name, func(t *testing.T) {
			p, refused := limitedTape(t, c.src, c.language, c.commands)
			if name != "redis" { // which takes long to load
				p.isNeutral()
			}
			if r := p.differs(c.src, 1); refused == 0 || r.Skipped == 0 {
				t.Errorf("got %d refused entries and %d skipped calls, want some", refused, r.Skipped)
			}
		})
	}
}
