package plugins

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call/calltext"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/machinetest"
	"github.com/tidelock-raft/tidelock/persist/persisttest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/plain"
	"github.com/tidelock-raft/tidelock/transport/transporttest"
)

func transportChecks(s subject) (plan, error) {
	suite := transporttest.Plugin(s.name, s.options)
	var list []check
	for _, c := range suite.Checks() {
		list = append(list, check{c.Name, c.Rule, func() error {
			return marked(suite.Verify(c), transporttest.ErrNotApplicable)
		}})
	}
	lacks, err := notProvidedByTransport(suite)
	return plan{list, lacks}, err
}

// marked adds errNotApplicable to an error that is the one by which a suite says so.
func marked(err, notApplicable error) error {
	if errors.Is(err, notApplicable) {
		return exit.Mark(err, errNotApplicable)
	}
	return err
}

// volatile is implemented by stores that lose their data when the process ends.
type volatile interface{ Volatile() bool }

func storeChecks(s subject) (plan, error) {
	dir, err := os.MkdirTemp("", "tidelock-") // for stores that do not use Env.FS
	if err != nil {
		return plan{}, fmt.Errorf("create a directory for the store: %w", err)
	}
	defer os.RemoveAll(dir)
	probe, err := s.openStore(vfs.NewMemory(1), dir)
	if err != nil {
		return plan{}, err
	}
	forgetful, ok := core.As[volatile](probe)
	forgets := ok && forgetful.Volatile()
	_, keeps := probe.(core.SnapshotStore)
	erases, lacks := is[core.ErasingStore](probe), notProvided(plugins.Store, probe)
	if err := probe.Close(); err != nil {
		return plan{}, fmt.Errorf("close: %w", err)
	}
	checks := slices.DeleteFunc(persisttest.Checks(), func(c persisttest.Check) bool {
		return !erases && strings.HasPrefix(c.Name, "Erase") // Erase is optional
	})
	if keeps {
		checks = append(checks, persisttest.SnapshotChecks(persisttest.Keeper{
			Open: func(fs vfs.FS, dir string) (core.Snapshots, error) {
				store, err := s.openStore(fs, dir)
				if err != nil {
					return nil, err
				}
				return store.(core.SnapshotStore), nil
			}, Volatile: forgets,
		})...)
	}
	all := persisttest.Subject{Open: s.openStore, Volatile: forgets, Background: true}
	var list []check
	for _, c := range checks {
		list = append(list, check{c.Name, c.Rule, func() error {
			return marked(c.Run(all), persisttest.ErrNotApplicable)
		}})
	}
	return plan{list, lacks}, nil
}

func (s subject) openStore(fs vfs.FS, dir string) (core.Store, error) {
	return plugins.OpenStore(s.name, plugins.Env{Node: 1, Cluster: 1, FS: fs, Dir: dir}, s.options)
}

func machineChecks(s subject) (plan, error) {
	suite := machinetest.Subject{Open: func() (core.StateMachine, error) {
		return plugins.OpenMachine(s.name, plugins.Env{Node: 1, Cluster: 1}, s.options)
	}}
	text := []byte(usualCalls())
	if s.calls != "" {
		var err error
		if text, err = os.ReadFile(s.calls); err != nil {
			return plan{}, exit.Mark(err, exit.ErrUsage)
		}
	}
	var err error
	if suite.Commands, suite.Queries, err = parseCalls(text); err != nil {
		return plan{}, exit.Mark(err, exit.ErrUsage)
	}
	m, err := suite.Open()
	if err != nil {
		return plan{}, err
	}
	if script, ok := m.(*scripting.Machine); ok { // the log of a Lua machine begins with the script
		install, err := scripting.EncodeInstallIn(script.Local(), scripting.NewestLanguage)
		if err != nil {
			return plan{}, errors.Join(err, m.Close())
		}
		suite.Commands = append([][]byte{install}, suite.Commands...)
	}
	var list []check
	for _, c := range machinetest.Checks() {
		list = append(list, check{c.Name, c.Rule, func() error {
			return marked(suite.Verify(c), machinetest.ErrNotApplicable)
		}})
	}
	return plan{list, notProvided(plugins.Machine, m)}, m.Close()
}

// usualCalls returns calls of a key-value machine, some of which fail.
func usualCalls() string {
	var b strings.Builder
	for i := range 60 {
		fmt.Fprintf(&b, "[\"put\",\"k%d\",%d]\n[\"cas\",\"k%d\",\"nothing\",1]\n", i%7, i, i%7)
		fmt.Fprintf(&b, "[\"del\",\"k%d\"]\n{\"query\":[\"get\",\"k%d\"]}\n", i%11, i%7)
	}
	return b.String()
}

// parseCalls parses commands and queries, one per line. It ignores lines that set the clock.
func parseCalls(text []byte) (commands, queries [][]byte, err error) {
	lines := plain.Lines(bytes.NewReader(text), 2*len(text)+1)
	for n := 1; lines.Scan(); n++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		r, err := calltext.Parse(lines.Bytes())
		switch {
		case err != nil:
			return nil, nil, fmt.Errorf("line %d of the calls: %w", n, err)
		case r.Command != nil:
			commands = append(commands, r.Command)
		case r.Query != nil:
			queries = append(queries, r.Query)
		}
	}
	return commands, queries, lines.Err()
}
