package plugins

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	stored "github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/memory"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

// The broken plugins: each breaks one rule.
func init() {
	plugins.RegisterTransport("endless", func(e plugins.Env, _ struct{}) (core.Transport, error) {
		t, err := memory.Named("endless").Join(
			memory.Config{Node: e.Node, Cluster: e.Cluster, Addr: e.Listen}, e.Inbox)
		return &endless{t}, err
	})
	plugins.RegisterTransport("blind", link.Plugin(
		func(c link.Config, inbox core.Inbox) (*link.Transport, error) {
			c.TLS, c.Verifier = secure.Files{}, nil
			return tcp.Open(c, inbox)
		}))
	plugins.RegisterLibrary("touchy", 2, core.Library{
		Functions: map[string]core.LibraryFunction{"first": {
			Price: func([]byte) int64 { return 1 },
			Call:  func(dst, args []byte) ([]byte, error) { return append(dst, args[1]), nil },
		}},
		Examples: []core.LibraryExample{{Function: "first", Arguments: []any{1}}},
	})
	plugins.RegisterStore("forgetful", func(plugins.Env, struct{}) (core.Store, error) {
		return modest{stored.New()}, nil
	})
	plugins.RegisterStore("hasty", func(e plugins.Env, _ struct{}) (core.Store, error) {
		s, err := wal.Open(hasty{e.FS}, e.Dir, wal.Config{SegmentBytes: 4 << 10, Inline: true, Salt: 1})
		return modest{s}, err
	})
	plugins.RegisterStore("cramped", func(plugins.Env, struct{}) (core.Store, error) {
		return cramped{modest{stored.New()}}, nil
	})
	plugins.RegisterStore("wrapper", func(e plugins.Env, _ struct{}) (core.Store, error) {
		s, err := plugins.OpenStore("wal", e, nil)
		return wrapper{s}, err
	})
	plugins.RegisterMachine("dice", func(plugins.Env, struct{}) (core.StateMachine, error) {
		m, err := scripting.New(scripting.Default(), scripting.Config{})
		return &dice{m}, err
	})
}

// modest refuses large updates, so that RealSizes ends at once on a store that is broken anyway.
type modest struct{ core.Store }

func (m modest) Write(batch []core.Update) error {
	if len(batch) > 0 && len(batch[0].Entries) > 10_000 {
		return core.ErrTooLarge
	}
	return m.Store.Write(batch)
}

// wrapper breaks no rule.
type wrapper struct{ core.Store }

func (w wrapper) Unwrap() core.Store { return w.Store }

// cramped has room for about 8 groups.
type cramped struct{ core.Store }

func (cramped) Volatile() bool { return true }

func (c cramped) Write(batch []core.Update) error {
	if groups, _ := c.Groups(); len(groups) > 8 {
		return core.ErrTooLarge
	}
	return c.Store.Write(batch)
}

// endless accepts any number of calls of Close.
type endless struct{ core.Transport }

func (e *endless) Close() error {
	_ = e.Transport.Close()
	return nil
}

// hasty is a file system that does not sync reliably.
type hasty struct{ vfs.FS }

type hastyFile struct{ vfs.File }

func (h hasty) Create(path string) (vfs.File, error) {
	f, err := h.FS.Create(path)
	if err != nil {
		return nil, err
	}
	return hastyFile{f}, nil
}

func (hastyFile) Sync() error { return nil }

// dice is a machine with random results.
type dice struct{ core.StateMachine }

func (d *dice) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	dst, err := d.StateMachine.Apply(dst, entries)
	if n := len(dst); n > 0 && rand.IntN(2) == 0 {
		dst[n-1] = core.Result{Value: []byte{byte(rand.IntN(6))}}
	}
	return dst, err
}

func TestVerifyNamesTheRuleThatABrokenPluginBreaks(t *testing.T) {
	for name, want := range map[string]string{
		"endless":   "FAIL    CloseTwice            A second Close returns ErrClosed.",
		"forgetful": "FAIL    Reopen                A store that is opened after Close has all that",
		"cramped":   "FAIL    ManyGroups            Store keeps the hard state, the log and the",
		"hasty":     "FAIL    PowerCutAfterWrite    When Write returns nil, everything is synced.",
		"touchy.v2": "FAIL    AnyArguments          Price and Call expect any number of arguments",
		"dice": "FAIL    Deterministic         A StateMachine is a deterministic automaton over " +
			"commands.",
	} {
		t.Run(name, func(t *testing.T) {
			code, out, text := runLine(t, "verify", name)
			if code != exit.Unhealthy || !strings.Contains(out, want) ||
				!strings.Contains(out, name+": grade F: ") {
				t.Errorf("got code %d, %s%s\nwant code %d, %s", code, out, text, exit.Unhealthy, want)
			}
		})
	}
}

func TestVerifyGradesWhatIsBuiltIn(t *testing.T) {
	for name, grade := range map[string]string{
		"wal": "A", "store.memory": "B", "transport.memory": "B", "lua": "A",
	} {
		words := []string{"verify", name, "--output", "json"}
		if name == "wal" {
			words = append(words, "--option", "segment=4KiB")
		}
		code, out, text := runLine(t, words...)
		var r report
		if err := json.Unmarshal([]byte(out), &r); err != nil {
			t.Fatalf("%s: %v: %s%s", name, err, out, text)
		}
		if code != exit.OK || r.Grade != grade || r.Results[pass] < 12 || r.Results[fail] > 0 ||
			len(r.Checks) != r.Results[pass]+r.Results[skipped] {
			t.Errorf("%s: got code %d, %+v, want grade %s", name, code, r, grade)
		}
		for _, v := range r.Checks {
			if v.Rule == "" || (v.Result == skipped) != (v.Reason != "") {
				t.Errorf("%s: got %+v", name, v)
			}
		}
	}
}

func TestVerifyNamesWhatAPluginDoesNotProvide(t *testing.T) {
	for _, c := range []struct {
		name  string
		suite func(subject) (plan, error)
		want  string
	}{
		{"wal", storeChecks, ""}, {"wrapper", storeChecks, ""},
		{"hasty", storeChecks, "; not provided: purge, file checks, room"},
		{"tcp", transportChecks, ""}, {"endless", transportChecks, "; not provided: causes of failures"},
		{"lua", machineChecks, ""},
		{"dice", machineChecks, "; not provided: digests, description, list of commands, users"},
	} {
		todo, err := c.suite(subject{name: c.name})
		got := report{NotProvided: todo.notProvided}.summary()
		if err != nil || !strings.HasSuffix(got, "not checked"+c.want) {
			t.Errorf("%s: got %q, error %v, want the end %q", c.name, got, err, c.want)
		}
	}
}

func TestVerifyCallsAMachineAsTold(t *testing.T) {
	path := filepath.Join(t.TempDir(), "calls.jsonl")
	calls := "[\"put\",\"x\",1]\n\n{\"query\":[\"get\",\"x\"]}\n"
	if err := os.WriteFile(path, []byte(calls), 0o600); err != nil {
		t.Fatal(err)
	}
	code, out, _ := runLine(t, "verify", "lua", "--calls", path)
	if code != exit.OK || !strings.Contains(out, "grade B") ||
		!strings.Contains(out, "none of its commands fails") {
		t.Errorf("got code %d, %s", code, out)
	}
}

// TestVerifyGivesATransportItsOptions opens one that has those of package link, and drops them.
func TestVerifyGivesATransportItsOptions(t *testing.T) {
	for name, want := range map[string]map[string]result{
		"tcp":    {"TLS": pass, "Identities": pass, "SilentPeer": pass},
		"blind":  {"TLS": fail, "Identities": fail},
		"memory": {"TLS": skipped, "Identities": pass, "SilentPeer": skipped},
	} {
		todo, err := transportChecks(subject{name: name})
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range todo.checks {
			if want[c.name] == "" {
				continue
			}
			if v := c.verdict(); v.Result != want[c.name] {
				t.Errorf("%s: got %+v, want %s", name, v, want[c.name])
			}
		}
	}
}

func TestVerifyPassesNoCheckThatItsCallsDoNotExercise(t *testing.T) {
	path := filepath.Join(t.TempDir(), "calls.jsonl")
	if err := os.WriteFile(path, []byte(`["put","x",1]`), 0o600); err != nil {
		t.Fatal(err)
	}
	_, out, _ := runLine(t, "verify", "lua", "--calls", path)
	if !strings.Contains(out, "not checked QueryReads") || !strings.Contains(out, " not checked\n") {
		t.Errorf("got %s", out)
	}
}

func TestDescribeShowsOnePlugin(t *testing.T) {
	code, out, _ := runLine(t, "describe", "bbolt")
	if code != exit.OK || !strings.HasPrefix(out, "store bbolt\n") || strings.Contains(out, "wal") {
		t.Errorf("got code %d, %s", code, out)
	}
}

// TestNameOfATransportWinsOverThatOfAnAPI asks for http, which both are called.
func TestNameOfATransportWinsOverThatOfAnAPI(t *testing.T) {
	for name, want := range map[string]string{"http": "transport http\n", "api.http": "api http\n"} {
		if _, out, text := runLine(t, "describe", name); !strings.HasPrefix(out, want) {
			t.Errorf("%s: got %s%s", name, out, text)
		}
	}
}

func TestNamesAndOptionsThatCannotBe(t *testing.T) {
	for line, want := range map[string]string{
		"describe":                          "describe: wrong number of arguments: got 0, want NAME",
		"describe memory":                   `"memory" is ambiguous; use transport.memory or `,
		"verify nothing":                    `no plugin is named "nothing"; built in: api.grpc, `,
		"verify api.native":                 "there are no checks for an api",
		"verify wal --option segment":       `--option must be OPTION=VALUE, got "segment"`,
		"verify wal --option size=1":        "option size: unknown option; options: segment, ",
		"verify wal --option segment=large": `option segment: "large" is invalid: `,
		"verify lua --calls nowhere":        "open nowhere: ",
	} {
		code, _, text := runLine(t, strings.Fields(line)...)
		if code != exit.Usage || !strings.Contains(text, want) {
			t.Errorf("%s: got code %d, %s\nwant %s", line, code, text, want)
		}
	}
}
