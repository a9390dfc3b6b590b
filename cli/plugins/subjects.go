package plugins

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/calls"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/machinetest"
	"github.com/tidelock-raft/tidelock/persist/persisttest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/plain"
	"github.com/tidelock-raft/tidelock/transport/transporttest"
)

func transportChecks(s subject) ([]check, error) {
	suite := transporttest.Suite{Open: s.openTransport}
	var list []check
	for _, c := range append(transporttest.Checks(), transporttest.OptionChecks()...) {
		list = append(list, check{c.Name, c.Rule, func() error {
			err := suite.Verify(c)
			if errors.Is(err, errNoTLS) {
				return exit.Mark(errNoTLS, errNotApplicable)
			}
			return marked(err, transporttest.ErrNotApplicable)
		}})
	}
	return list, nil
}

// marked adds errNotApplicable to an error that is the one by which a suite says so.
func marked(err, notApplicable error) error {
	if errors.Is(err, notApplicable) {
		return exit.Mark(err, errNotApplicable)
	}
	return err
}

// errNoTLS is returned for a node with TLS of a transport without the options for it.
var errNoTLS = errors.New("the transport has no options tls.cert, tls.key and tls.ca")

// optionsFor returns the options of a transport for a node: those of the user, and what the check
// asks for, by the names of link.Options.
func (s subject) optionsFor(n transporttest.Node) (map[string]string, error) {
	options := maps.Clone(s.options)
	has := func(names ...string) bool {
		return !slices.ContainsFunc(names, func(name string) bool {
			return !slices.ContainsFunc(s.known, func(o plugins.Option) bool { return o.Name == name })
		})
	}
	if n.TLS.Enabled() {
		if !has("tls.cert", "tls.key", "tls.ca") {
			return nil, errNoTLS
		}
		options["tls.cert"], options["tls.key"], options["tls.ca"] = n.TLS.Cert, n.TLS.Key, n.TLS.CA
	}
	timeouts := map[string]time.Duration{
		"handshake-timeout": n.Timeouts.Handshake, "write-timeout": n.Timeouts.Write,
		"idle-timeout": n.Timeouts.Idle,
	}
	if has(slices.Collect(maps.Keys(timeouts))...) { // else one may do the work of another
		for name, d := range timeouts {
			if d != 0 {
				options[name] = d.String()
			}
		}
	}
	return options, nil
}

// attempts is the number of ports to try, because other programs may take a free port meanwhile.
const attempts = 50

func (s subject) openTransport(n transporttest.Node, inbox core.Inbox,
) (transport core.Transport, addr core.Addr, err error) {
	options, err := s.optionsFor(n)
	if err != nil {
		return nil, "", err
	}
	for range attempts {
		if addr = n.Addr; addr == "" {
			if addr, err = freeAddr(); err != nil {
				return nil, "", err
			}
		}
		transport, err = plugins.OpenTransport(s.name, plugins.Env{
			Node: n.ID, Cluster: n.Cluster, Inbox: inbox, Listen: addr, Seed: uint64(n.ID),
			Verifier: n.Verifier,
		}, options)
		if !errors.Is(err, syscall.EADDRINUSE) {
			break
		}
	}
	return transport, addr, err
}

// freeAddr returns a local address that is free for both TCP and UDP.
func freeAddr() (core.Addr, error) {
	stream, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("find a free port: %w", err)
	}
	defer stream.Close()
	addr := stream.Addr().String()
	datagrams, err := net.ListenPacket("udp", addr)
	if err != nil {
		return freeAddr()
	}
	return core.Addr(addr), datagrams.Close()
}

// volatile is implemented by stores that lose their data when the process ends.
type volatile interface{ Volatile() bool }

func storeChecks(s subject) ([]check, error) {
	dir, err := os.MkdirTemp("", "tidelock-") // for stores that do not use Env.FS
	if err != nil {
		return nil, fmt.Errorf("create a directory for the store: %w", err)
	}
	defer os.RemoveAll(dir)
	probe, err := s.openStore(vfs.NewMemory(1), dir)
	if err != nil {
		return nil, err
	}
	forgetful, ok := probe.(volatile)
	forgets := ok && forgetful.Volatile()
	_, keeps := probe.(core.SnapshotStore)
	if err := probe.Close(); err != nil {
		return nil, fmt.Errorf("close: %w", err)
	}
	checks := persisttest.Checks()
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
	return list, nil
}

func (s subject) openStore(fs vfs.FS, dir string) (core.Store, error) {
	return plugins.OpenStore(s.name, plugins.Env{Node: 1, Cluster: 1, FS: fs, Dir: dir}, s.options)
}

func machineChecks(s subject) ([]check, error) {
	suite := machinetest.Subject{Open: func() (core.StateMachine, error) {
		return plugins.OpenMachine(s.name, plugins.Env{Node: 1, Cluster: 1}, s.options)
	}}
	text := []byte(usualCalls())
	if s.calls != "" {
		var err error
		if text, err = os.ReadFile(s.calls); err != nil {
			return nil, exit.Mark(err, exit.ErrUsage)
		}
	}
	var err error
	if suite.Commands, suite.Queries, err = parseCalls(text); err != nil {
		return nil, exit.Mark(err, exit.ErrUsage)
	}
	m, err := suite.Open()
	if err != nil {
		return nil, err
	}
	if script, ok := m.(*scripting.Machine); ok { // the log of a Lua machine begins with the script
		install, err := scripting.EncodeInstallIn(script.Local(), scripting.NewestLanguage)
		if err != nil {
			return nil, errors.Join(err, m.Close())
		}
		suite.Commands = append([][]byte{install}, suite.Commands...)
	}
	var list []check
	for _, c := range machinetest.Checks() {
		list = append(list, check{c.Name, c.Rule, func() error {
			return marked(suite.Verify(c), machinetest.ErrNotApplicable)
		}})
	}
	return list, m.Close()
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
		r, err := calls.Parse(lines.Bytes())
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
