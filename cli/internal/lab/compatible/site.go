package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

// layout says where the nodes of a cluster are, and how the tests name them.
type layout struct {
	name  string
	hosts []string // the first does not lead, if there are others
	// leaveOut matches the source of the tests that do not run. Mock nodes speak the protocol of the
	// release, which is not the API of a package. A test's own proxy or resolver hides the name.
	leaveOut string
	files    string // matches the text of the files that run
	suffix   string // of the names of the parts
}

// layouts are those in which the tests of the packages run. .ci/compatible gives the name db.test
// these addresses, in this order.
var layouts = []layout{
	{name: "127.0.0.1", hosts: []string{"127.0.0.1"}, leaveOut: `mock.nodes`},
	{
		name: "db.test", hosts: []string{"127.0.0.2", "127.0.0.4", "127.0.0.6"},
		leaveOut: `mock.nodes|\b[Pp]roxy\(|getaddrinfo`,
		suffix:   "-by-name", files: `TIDELOCK_(OPEN_)?URL|from support `,
	},
}

// tenants are the named machines. The user ann may write to all, and bo to the first.
var tenants = []string{"tenant-0", "tenant-1", "tenant-2"}

// sharedSite serves the first attempts of all programs of a layout on the new code.
type sharedSite struct {
	*site
	variables func() ([]string, error) // sets it up, once
	users     atomic.Int32             // programs that have yet to end
}

// site has the nodes that transport/sdk/python/tests/support.py describes. After an error, its
// methods do nothing.
type site struct {
	ctx              context.Context
	dir, bin, script string
	nodes            []*testcluster.Node
	err              error
}

func newSite(ctx context.Context, work, side string) *site {
	return &site{ctx: ctx, bin: filepath.Join(work, side, "bin"),
		script: filepath.Join(work, source, "transport/sdk/testdata/app.lua")}
}

func (s *site) stop() {
	for _, node := range s.nodes {
		_ = node.Stop(syscall.SIGKILL) // the tests have noticed if it had ended
	}
	_ = os.RemoveAll(s.dir) // the file system ends with the run
}

// setUp starts the nodes, and returns the variables that name them to the tests.
func (s *site) setUp(l layout) ([]string, error) {
	s.dir, s.err = os.MkdirTemp("", "site")
	s.run("tidelock", "certs", "init")
	s.run("tidelock", "certs", "node", "1", "--hosts", "127.0.0.1,localhost")
	oneNode := layouts[0]
	secure := s.start(oneNode, "--api.tls.cert", s.dir+"/certs/node-1.pem",
		"--api.tls.key", s.dir+"/certs/node-1.key")
	open, locked := s.start(l), s.start(l)
	s.lead(open, core.DefaultMachine)
	s.lead(locked, core.DefaultMachine)
	for _, name := range tenants {
		s.client(locked, "machine create "+name+" --script "+s.script)
		s.lead(locked, name)
	}
	tokens := s.lock(locked)
	return []string{
		"TIDELOCK_URL=" + l.url(locked), "TIDELOCK_URLS=" + l.url(locked), "TIDELOCK_TOKENS=" + tokens,
		"TIDELOCK_MACHINES=" + strings.Join(tenants, " "), "LEAVE_OUT=" + l.leaveOut,
		"TIDELOCK_OPEN_URL=" + l.url(open), "TIDELOCK_CA=" + s.dir + "/certs/ca.pem",
		"TIDELOCK_TLS_URL=" + strings.Replace(oneNode.url(secure), "http", "https", 1),
	}, s.err
}

func (l layout) url(places []testcluster.Place) string {
	if len(places) == 0 {
		return ""
	}
	_, port, _ := net.SplitHostPort(places[0].API) // start has joined them
	return "http://" + net.JoinHostPort(l.name, port)
}

// start starts a cluster whose nodes have the same ports, and waits until they listen.
func (s *site) start(l layout, flags ...string) (places []testcluster.Place) {
	ports, err := testcluster.FreePorts(2)
	if s.err = errors.Join(s.err, err); s.err != nil {
		return nil
	}
	for i, host := range l.hosts {
		address := fmt.Sprint(host, ":", ports[0])
		places = append(places, testcluster.Place{ID: core.NodeID(i + 1), Listen: address,
			Addr: address, API: fmt.Sprint(host, ":", ports[1]), Dir: filepath.Join(s.dir, address)})
	}
	for i, p := range places {
		args := append(p.Flags("--peers", places), "--script", s.script, "--api.http.hosts", "*")
		if len(places) > 1 { // a busy host causes no election, and the first node wins none
			args = append(args, "--election", "3s", "--heartbeat", "500ms",
				"--priority", fmt.Sprint(1-min(i, 1)))
		}
		node := &testcluster.Node{
			Place: p, Program: filepath.Join(s.bin, "raft-node"), Args: append(args, flags...),
		}
		s.nodes, s.err = append(s.nodes, node), errors.Join(s.err, node.Start())
		s.await("node "+p.API+" to listen", func() bool { return listens(p.API) || !node.IsRunning() })
		if s.err == nil && !node.IsRunning() {
			log, _ := os.ReadFile(node.Log()) // only explains the error
			s.err = fmt.Errorf("a node has ended: %s", log)
		}
	}
	return places
}

func listens(address string) bool {
	conn, err := net.Dial("tcp", address)
	return err == nil && conn.Close() == nil
}

// lead waits until a machine has a leader, which is not the first of several nodes.
func (s *site) lead(places []testcluster.Place, machine string) {
	s.await("a leader of "+machine, func() bool {
		var reply struct{ Leader string }
		output := s.client(places, "query count n --applied --output json --on-machine "+machine)
		s.err = errors.Join(s.err, json.Unmarshal([]byte(output), &reply))
		if s.err != nil || len(places) == 1 || reply.Leader != "node1" {
			return true
		}
		s.client(places, "cluster transfer 2 --on-machine "+machine)
		s.err = nil // the transfer is repeated if it has failed
		return false
	})
}

// lock turns access control on, and returns the tokens of the users.
func (s *site) lock(places []testcluster.Place) string {
	var tokens []string
	var token string
	for _, user := range [][2]string{{"ann", "write"}, {"bo", "write"}, {"root", "admin"}} {
		s.client(places, "user add "+user[0]+" --no-password --role "+user[1])
		token = s.client(places, "token create "+user[0])
		tokens = append(tokens, user[0]+"="+token)
	}
	s.client(places, "role grant ann write --on-machine tenant-*")
	s.client(places, "role grant bo write --on-machine "+tenants[0])
	s.err = errors.Join(s.err, os.WriteFile(filepath.Join(s.dir, "token"), []byte(token), 0o600))
	s.client(places, "access enable --token-file token")
	return strings.Join(tokens, " ")
}

func (s *site) await(what string, holds func() bool) {
	if s.err == nil {
		err := testcluster.Await(s.ctx, what, holds)
		s.err = errors.Join(s.err, err)
	}
}

func (s *site) client(places []testcluster.Place, line string) string {
	return s.run("raft-client", append(strings.Fields(line), "--endpoints",
		testcluster.Endpoints(places), "--timeout", testcluster.Patience.String())...)
}

// run returns the standard output of a program.
func (s *site) run(program string, args ...string) string {
	if s.err != nil {
		return ""
	}
	var stderr strings.Builder
	command := exec.CommandContext(s.ctx, filepath.Join(s.bin, program), args...)
	command.Dir, command.Stderr = s.dir, &stderr
	output, err := command.Output()
	if err != nil {
		s.err = fmt.Errorf("%s %s: %w: %s%s", program, strings.Join(args, " "), err, output, &stderr)
	}
	return strings.TrimSpace(string(output))
}
