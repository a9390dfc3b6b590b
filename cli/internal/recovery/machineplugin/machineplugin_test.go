package machineplugin

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
)

// own is a machine with its own encoding. Its state is its text.
type own struct {
	core.StateMachine
	text string
}

func (o own) Snapshot() (core.Snapshot, error)   { return o, nil }
func (o own) WriteTo(w io.Writer) (int64, error) { return strings.NewReader(o.text).WriteTo(w) }
func (own) Release()                             {}
func (own) Close() error                         { return nil }

func (o own) Restore(r io.Reader) error {
	if got, err := io.ReadAll(r); err != nil || string(got) != o.text {
		return core.ErrCorrupt
	}
	return nil
}

// machines are registered under their keys, unless those begin with absent.
var machines = map[string]func() (core.StateMachine, error){
	"ledger":     inGo("ledger"),
	"service":    inGo("inner"),
	"absent":     inGo("absent"),
	"counter":    func() (core.StateMachine, error) { return own{text: "one"}, nil },
	"absent-own": func() (core.StateMachine, error) { return own{text: "two"}, nil },
	"wrapped": func() (core.StateMachine, error) {
		return scripting.NewEmpty(scripting.KV(), scripting.Config{})
	},
}

func inGo(name string) func() (core.StateMachine, error) {
	return func() (core.StateMachine, error) {
		return gomachine.New(gomachine.Spec{Name: name, State: 0})
	}
}

func init() {
	for name, open := range machines {
		if !strings.HasPrefix(name, "absent") {
			plugins.RegisterMachine(name, func(plugins.Env, struct{}) (core.StateMachine, error) {
				return open()
			})
		}
	}
}

func stateOf(t *testing.T, machine string) *bytes.Buffer {
	t.Helper()
	inner, err := machines[machine]()
	if err != nil {
		t.Fatal(err)
	}
	defer inner.Close()
	snapshot, err := session.Wrap(inner).Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Release()
	var state bytes.Buffer
	if _, err := snapshot.WriteTo(&state); err != nil {
		t.Fatal(err)
	}
	return &state
}

func TestStateIsLoadedIntoItsPluginOrRefusedWithoutDamage(t *testing.T) {
	type meta = backup.Meta
	for _, c := range []struct {
		writer string
		meta   meta
		flag   string
		want   string // a plugin, or a part of the refusal
	}{
		{"counter", meta{Plugin: "counter"}, "", "counter"},
		{"service", meta{Plugin: "service"}, "service", "service"},
		{"wrapped", meta{Plugin: "wrapped"}, "", "wrapped"},
		{"wrapped", meta{Plugin: "wrapped"}, "lua", "machine wrapped, but --machine is lua"},
		{"absent-own", meta{Plugin: "absent-own"}, "", "machine absent-own, which this binary lacks"},
		{"wrapped", meta{Name: "shop"}, "ledger", "lua"},

		{"wrapped", meta{Machine: "ledger v1"}, "", "lua"},
		{"wrapped", meta{}, "wrapped", "wrapped"},
		{"wrapped", meta{}, "counter", "machine lua, but --machine is counter"},
		{"ledger", meta{}, "", "ledger"},
		{"ledger", meta{}, "lua", "machine ledger, but --machine is lua"},
		{"ledger", meta{}, "service", "machine ledger, but --machine is service"},
		{"absent", meta{}, "", "machine absent, which this binary lacks"},
		{"service", meta{}, "service", "service"},
		{"counter", meta{}, "counter", "counter"},
		{"counter", meta{Machine: "counter at 3"}, "", "counter"},
		{"counter", meta{}, "", "whose plugin they do not name"},
		{"counter", meta{}, "lua", "machine lua cannot read the data"},
		{"absent-own", meta{}, "counter", "machine counter cannot read the data"},
	} {
		m, err := Choice{Name: c.flag}.Load(c.meta, stateOf(t, c.writer), plugins.Env{}, nil)
		if err == nil {
			if err := m.Close(); err != nil || m.Plugin != c.want {
				t.Errorf("%+v: got %s, %v", c, m.Plugin, err)
			}
			continue
		}
		isRefusal := errors.Is(err, ErrNoPlugin) && exit.Of(err) == exit.Usage
		blames := errors.Is(err, core.ErrCorrupt) || strings.Contains(err.Error(), "corrupt")
		isWanted := strings.Contains(c.want, " ") && strings.Contains(err.Error(), c.want)
		if !isRefusal || blames || !isWanted {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestDamageIsNotTakenForAnotherMachine(t *testing.T) {
	for _, writer := range []string{"ledger", "counter"} {
		body := io.MultiReader(stateOf(t, writer), iotest.ErrReader(core.ErrCorrupt))
		_, err := Choice{Name: writer}.Load(backup.Meta{}, body, plugins.Env{}, nil)
		if exit.Of(err) != exit.Corrupt {
			t.Errorf("%s: got %v, want damage", writer, err)
		}
	}
}
