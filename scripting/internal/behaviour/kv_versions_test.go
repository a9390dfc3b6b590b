package behaviour

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// TestDefaultNeverChanges: programs run it with New, side by side with those of earlier versions.
func TestDefaultNeverChanges(t *testing.T) {
	const want = "5476552b40b0325d07cd69570f957817859ef05c0fead80573176a778e75bc13"
	if got := fmt.Sprintf("%x", sha256.Sum256(Default().Text)); got != want {
		t.Errorf("Default has changed: got %s, want %s", got, want)
	}
}

// TestNodesInstallTheNewestVersion: the log of a new cluster gets a machine that counts exactly.
func TestNodesInstallTheNewestVersion(t *testing.T) {
	m, err := plugins.OpenMachine("lua", plugins.Env{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	if local := m.(*Machine).Local(); !bytes.Equal(local.Text, NewestKV().Text) {
		t.Errorf("got a script of %d bytes, want NewestKV", len(local.Text))
	}
}

// TestKVNeverChanges: clusters run this text, and Successor knows them by its hash.
func TestKVNeverChanges(t *testing.T) {
	const want = "2021334150fb5712025e9f7c2aec97329eba686e500c4c50abd001a22cbad5d5"
	if got := fmt.Sprintf("%x", sha256.Sum256(KV().Text)); got != want {
		t.Errorf("KV has changed: got %s, want %s", got, want)
	}
}

// TestEarlierKVIsNoStranger: a node knows the versions that earlier releases have installed.
func TestEarlierKVIsNoStranger(t *testing.T) {
	src, err := ReadSource("kv")
	if err != nil {
		t.Fatal(err)
	}
	m, err := NewEmpty(src, Config{})
	if err != nil {
		t.Fatal(err)
	}
	for i, earlier := range []Source{Default(), KV()} {
		hash := sha256.Sum256(earlier.Text)
		if next, _ := Successor(hash); !m.IsLocal(hash) || !bytes.Equal(next.Text, src.Text) {
			t.Errorf("text %d is not known as kv", i)
		}
	}
	newest := sha256.Sum256(src.Text)
	if _, isEarlier := Successor(newest); isEarlier || !m.IsLocal(newest) {
		t.Error("the newest version has a successor, or is not known as kv")
	}
	if m.IsLocal(sha256.Sum256(nil)) {
		t.Error("kv takes any script for its own")
	}
}

// TestKeysOfVersion1GetARevision: it is the index of the push.
func TestKeysOfVersion1GetARevision(t *testing.T) {
	for _, first := range []Source{Default(), KV()} {
		l := installedIn(t, first, OldestLanguage)
		l.expect(`["put","x","old"]`, `"OK"`, `["put","y","old"]`, `"OK"`)
		l.want(l.pushNewest(NewestKV()), `{"hash"`)
		l.expect(`["put_with","x","new",null,0]`, "conflict", `["put_with","x","new",null,3]`, "conflict",
			`["put_with","x","new",null,4]`, "7", `["put_with","x","newer",null,4]`, "conflict",
			`["entry","y"]`, `{"key":"y","revision":4,"value":"old"}`)
		l.wantNoTrace(rollbackOf(t, l.Machine), "refused: migration 'revisions' is one-way")
	}
}

// TestNewestKVNeedsNoInterpreter for put, put_all and get.
func TestNewestKVNeedsNoInterpreter(t *testing.T) {
	s := writerOf(newMachine(t, NewestKV()))
	if _, ok := s.Lookups["get"]; !ok || s.Stores["put"] == nil || s.StoresAll["put_all"] == nil {
		t.Errorf("got %v, %v and %v", s.Lookups, s.Stores, s.StoresAll)
	}
}

// BenchmarkPutVersions applies the same puts to versions 1 and 2 of kv, in turns, so that both see
// the same load of the computer. v2/v1 is the median ratio of their times.
func BenchmarkPutVersions(b *testing.B) {
	const turn, batch = 2000, 50
	for _, keys := range []int{10_000, 1_000_000} {
		b.Run(fmt.Sprintf("keys=%d", keys), func(b *testing.B) {
			machines := [...]*Machine{newMachine(b, KV()), newMachine(b, NewestKV())}
			entries, index := putEntries(b, keys), core.Index(1<<16)
			var results []core.Result
			var ratios []float64
			var sum [2]time.Duration
			run := func(m *Machine, part []core.Entry) time.Duration {
				for i := range part {
					index++
					part[i].Index, _ = index, bytes.IndexByte(part[i].Data, 0xc1) // into the cache
				}
				began := time.Now()
				for some := range slices.Chunk(part, batch) {
					results, _ = m.Apply(results[:0], some)
				}
				return time.Since(began)
			}
			for part := range slices.Chunk(entries, turn) {
				run(machines[0], part)
				run(machines[1], part)
			}
			for n := 0; b.Loop(); n++ {
				var took [2]time.Duration
				for _, i := range [...]int{n % 2, 1 - n%2} {
					took[i] = run(machines[i], entries[n*turn%keys:][:turn])
					sum[i] += took[i]
				}
				ratios = append(ratios, float64(took[1])/float64(took[0]))
			}
			slices.Sort(ratios)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(sum[0])/float64(len(ratios)*turn), "v1-ns/put")
			b.ReportMetric(float64(sum[1])/float64(len(ratios)*turn), "v2-ns/put")
			b.ReportMetric(ratios[len(ratios)/2], "v2/v1")
		})
	}
}

func TestCasAndTxnMatchOnlyTheSameDocument(t *testing.T) {
	documents := []string{
		`{}`, `[]`, `[1]`, `["1"]`, `{"1":1}`, `{"a":1}`, `{"a":1,"n":null}`, `{"n":null}`, `[null]`,
		`{"a":{}}`, `{"a":[]}`, `[{"@number":"inf"},[]]`, `{"@map":[[7,{}]]}`, `{"@map":[[7,[]]]}`, `1`,
	}
	w := newWarned(t, NewestLanguage, string(NewestKV().Text))
	call := func(format string, args ...any) string {
		data, err := jsonvalue.Exact(0).Parse(nil, fmt.Appendf(nil, format, args...))
		if f := w.apply(data, err).Failure; f != nil {
			return f.Code
		}
		return ""
	}
	for _, stored := range documents {
		for _, old := range documents {
			want := "conflict"
			if old == stored {
				want = ""
			}
			put := call(`["put","k",%s]`, stored)
			txn := call(`["txn",[{"key":"k","value":%s}],[]]`, old)
			if cas := call(`["cas","k",%s,2]`, old); put != "" || txn != want || cas != want {
				t.Errorf("%s against %s: got put %q, txn %q, cas %q; want %q", old, stored, put, txn,
					cas, want)
			}
		}
	}
}

// TestEarlierKVIsReplaced: its keys keep their values and revisions.
func TestEarlierKVIsReplaced(t *testing.T) {
	for name, language := range map[string]uint32{"kv2": 7, "kv3": 10, "kv4": 12} {
		l := installedIn(t, Default(), OldestLanguage)
		l.call("put", "first", "a")
		l.want(l.pushIn(retired(t, name), language), `{"hash"`)
		l.call("put", "later", "b")
		l.want(l.pushNewest(NewestKV()), `{"hash"`)
		for _, version := range []int{5, int(name[2] - '0')} {
			l.expect(`["entry","first"]`, `{"key":"first","revision":3,"value":"a"}`,
				`["entry","later"]`, `{"key":"later","revision":4,"value":"b"}`)
			if l.Version() != version {
				t.Errorf("%s: got version %d, want %d", name, l.Version(), version)
			}
			l.do(rollbackOf(t, l.Machine))
		}
	}
}

// TestEarlierLanguagesGetTheBuiltInMachinesOfRelease9: they lack migrations.
func TestEarlierLanguagesGetTheBuiltInMachinesOfRelease9(t *testing.T) {
	for name, newest := range map[string]Source{"kv4": NewestKV(), "redis5": NewestRedis()} {
		want := sha256.Sum256(retired(t, name).Text)
		l, m := installedIn(t, newest, oldLanguage), machineIn(t, newest, 9)
		if scriptOf(l).Hash != want || !l.IsLocal(want) || scriptOf(m).Hash != want {
			t.Errorf("got %s, want %s", l, name)
		}
	}
}

// TestKVTakesMoreThanItDeclares: its types only say how a command line reads a word.
func TestKVTakesMoreThanItDeclares(t *testing.T) {
	w := newWarned(t, NewestLanguage, string(NewestKV().Text))
	for i, call := range [][]byte{
		encode(t, "put", 7, "seven"), encode(t, "put_with", "k", "v", "5000", "0"),
		encode(t, "incr", "n", "2"), encode(t, "cas", 7, "seven"), encode(t, "cas", 7, nil, "again"),
	} {
		if f := cmp.Or(w.Admit(call), w.apply(call, nil).Failure); f != nil {
			t.Errorf("call %d: %v", i+1, f)
		}
	}
}

func TestEarlierBuiltInMachineIsPushedAndNotUpgraded(t *testing.T) {
	for file, name := range map[string]string{"kv4": "kv", "redis5": "redis"} {
		src := retired(t, file)
		m := machineIn(t, src, 12)
		upgrade, err := EncodeUpgrade(sha256.Sum256(src.Text), NewestLanguage)
		plan, planErr := EncodeUpgradePlan(NewestLanguage)
		for _, command := range [][]byte{must(t, upgrade, err), must(t, plan, planErr)} {
			if f := m.Admit(command); f == nil || !strings.HasSuffix(f.Message, "script push "+name) {
				t.Errorf("%s: got %v, want the advice to push", file, f)
			}
		}
	}
}
