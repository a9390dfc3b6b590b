package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

const (
	siteName, machine = "db.test", "bank"

	discoveryPort, peerPort, clientPort = 9000, 9001, 8101
	frontOffset                         = 100 // a relay's address is its node's plus this
)

// siteConfig needs the DNS name, the directory of the certificates and the URL of the issuer.
const siteConfig = `discover = %[1]s
[transport.tls]
cert = %[2]s/node.pem
key = %[2]s/node.key
ca = %[2]s/ca.pem
[api.tls]
cert = %[2]s/node.pem
key = %[2]s/node.key
ca = %[2]s/ca.pem
[issuer.app]
url = %[3]s
keys_url = %[3]s/keys
audience = ` + audience + `
claims = tenant
`

// site is a cluster in the set-up that docs/operate/deploy.md recommends: discovery by one DNS
// name, TLS, access control and a named machine. Each node has a loopback address of its own.
type site struct {
	program, dir string
	nodes        []*testcluster.Node
	adminToken   string
}

// newSite makes the certificates, which PostgreSQL uses too.
func newSite(ctx context.Context, o options) (*site, error) {
	s := &site{program: o.program, dir: o.dir}
	if err := os.WriteFile(s.path("hosts"), nil, 0o600); err != nil {
		return nil, err
	}
	return s, s.runAll(ctx, "certs init", "certs node --shared --hosts "+siteName)
}

// start forms the cluster. If r is not nil, the DNS name leads to r, and so does every connection
// between nodes. The caller calls stop, also after an error.
func (s *site) start(ctx context.Context, r *relay, issuerURL string, flags []string) error {
	config := fmt.Appendf(nil, siteConfig, siteName, s.path("certs"), issuerURL)
	if err := os.WriteFile(s.path("tidelock.ini"), config, 0o600); err != nil {
		return err
	}
	network, hosts := fmt.Sprintf("127.%d.%d.", 1+rand.IntN(254), rand.IntN(256)), ""
	for i := 1; i <= nodes; i++ {
		bound, advertised := fmt.Sprint(network, i), fmt.Sprint(network, i)
		if r != nil {
			advertised = fmt.Sprint(network, i+frontOffset)
			for _, port := range []int{discoveryPort, peerPort, clientPort} {
				_, err := r.frontAt(fmt.Sprint(advertised, ":", port), fmt.Sprint(bound, ":", port))
				if err != nil {
					return err
				}
			}
		}
		hosts += advertised + " " + siteName + "\n"
		s.add(bound, advertised, flags)
	}
	err := os.WriteFile(s.path("hosts"), []byte(hosts+"127.0.0.1 localhost\n"), 0o600)
	for _, n := range s.nodes {
		err = errors.Join(err, n.Start())
	}
	if err != nil {
		return err
	}
	return s.runAll(ctx, "node init --config tidelock.ini --timeout 1m")
}

func (s *site) add(bound, advertised string, flags []string) {
	if runtime.NumCPU() < nodes { // a node chooses this by itself if it sees loopback addresses
		flags = append(slices.Clone(flags), "--procs", "1")
	}
	dir := s.path(bound)
	words := s.withName(slices.Concat([]string{
		s.program, "node", "--config", s.path("tidelock.ini"), "--data", dir, "--bind", bound,
		"--advertise", fmt.Sprint(advertised, ":", peerPort),
	}, flags))
	s.nodes = append(s.nodes, &testcluster.Node{
		Place: testcluster.Place{Dir: dir}, Program: words[0], Args: words[1:],
		GiB: testcluster.NodeGiB,
	})
}

// open creates the machine and the users, and turns access control on. It returns the token of a
// user who may only call the machine, as the end users of the issuer may.
func (s *site) open(ctx context.Context, script string) (token string, err error) {
	if _, err := s.run(ctx, "machine", "create", machine, "--script", script); err != nil {
		return "", err
	}
	const grant = " write --on command:* --on query:* --on-machine " + machine
	if err := s.runAll(ctx, "user add root --role admin --no-password",
		"user add shop --no-password", "role grant shop"+grant,
		"user add app --no-password", "role grant app"+grant); err != nil {
		return "", err
	}
	if s.adminToken, err = s.run(ctx, "token", "create", "root"); err != nil {
		return "", err
	}
	if err := s.runAll(ctx, "access enable"); err != nil {
		return "", err
	}
	return s.run(ctx, "token", "create", "shop")
}

// checkDurability returns an error unless the DNS name leads to all nodes, and each has a replica
// of the machine.
func (s *site) checkDurability(ctx context.Context) error {
	var answers []struct{}
	var machines []struct {
		State    string
		Replicas []core.NodeID
	}
	err := errors.Join(s.ask(ctx, &answers, "status"),
		s.ask(ctx, &machines, "machine", "list", machine))
	switch {
	case err != nil:
		return err
	case len(answers) != nodes:
		return fmt.Errorf("the name %s leads to %d nodes, want %d", siteName, len(answers), nodes)
	case len(machines) != 1 || machines[0].State != "ready" || len(machines[0].Replicas) != nodes:
		return fmt.Errorf("got the machines %v, want one that is ready on %d nodes", machines, nodes)
	}
	return nil
}

// ask runs tidelock, and decodes its JSON.
func (s *site) ask(ctx context.Context, answer any, args ...string) error {
	text, err := s.run(ctx, append(args, "--output", "json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(text), answer)
}

func (s *site) stop() (err error) {
	for _, n := range s.nodes {
		err = errors.Join(err, n.Stop(syscall.SIGKILL))
	}
	return err
}

// runAll runs commands of tidelock, whose words have no spaces.
func (s *site) runAll(ctx context.Context, lines ...string) error {
	for _, line := range lines {
		if _, err := s.run(ctx, strings.Fields(line)...); err != nil {
			return err
		}
	}
	return nil
}

// run runs tidelock as an administrator, and returns what it prints.
func (s *site) run(ctx context.Context, args ...string) (string, error) {
	words := s.withName(append([]string{s.program}, args...))
	c := exec.CommandContext(ctx, words[0], words[1:]...)
	c.Dir = s.dir
	c.Env = append(c.Environ(), fmt.Sprint("RAFT_ENDPOINTS=", siteName, ":", clientPort),
		"RAFT_TLS_CA="+s.path("certs/ca.pem"), "RAFT_TOKEN="+s.adminToken, "RAFT_TIMEOUT=1m")
	return output(c)
}

// withName returns a command that resolves the DNS name, by an /etc/hosts of its own.
func (s *site) withName(words []string) []string {
	return append([]string{"unshare", "--map-root-user", "--mount", "sh", "-c",
		`mount --bind "$0" /etc/hosts && exec "$@"`, s.path("hosts")}, words...)
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }
