package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	nodes      = 3
	nodeMemory = "1g"
	// shopHold is the time for which shop.lua keeps an open order. A short run lowers it to minHold.
	shopHold = 15 * time.Minute
	minHold  = time.Minute
)

// site is the installed shop with its nodes, its proxy and its load. A loopback address stands for
// the host of each node, which has the default ports there. The others use free ports of 127.0.0.1.
type site struct {
	dir    string        // of all files; its name is also that of the image
	period time.Duration // a fifth of the run

	env          []string            // of the commands
	places       []testcluster.Place // Dir is the volume; init gives the ids, and their order
	mocks, proxy string              // addresses
	cluster      *testcluster.Cluster
	haproxy      *testcluster.Process
	load         *load
	meter        meter
	hasImage     bool
	containers   []string // those that exist
}

// open starts everything but the calls. The site has to be closed even after an error.
func (s *site) open(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		s.chooseAddresses, s.install, s.configure, s.startLoad, s.startNodes, s.form, s.connect,
		s.startProxy,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *site) close() (err error) {
	ctx := context.Background()
	if s.load != nil {
		s.load.close()
	}
	if s.haproxy != nil {
		err = s.haproxy.Signal(syscall.SIGTERM)
		s.haproxy.Wait()
	}
	if s.cluster != nil {
		err = errors.Join(err, s.cluster.Close())
	}
	for _, name := range slices.Clone(s.containers) {
		err = errors.Join(err, s.removeContainer(ctx, name))
	}
	if s.hasImage {
		err = errors.Join(err, s.sh(ctx, "docker rmi %s", filepath.Base(s.dir)))
	}
	return err
}

// output runs a line of the shell in the directory of the site. Its result is the standard output,
// also after an error.
func (s *site) output(ctx context.Context, format string, args ...any) (string, error) {
	line := fmt.Sprintf(format, args...)
	c := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c", line)
	var messages bytes.Buffer
	c.Dir, c.Env, c.Stderr, c.WaitDelay = s.dir, s.env, &messages, time.Second
	out, err := c.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", line, err, out, &messages)
	}
	return strings.TrimSpace(string(out)), err
}

func (s *site) sh(ctx context.Context, format string, args ...any) error {
	_, err := s.output(ctx, format, args...)
	return err
}

// edit writes a copy of a file of the site, in which each pair of texts is replaced.
func (s *site) edit(from, to string, pairs ...string) error {
	text, err := os.ReadFile(filepath.Join(s.dir, from))
	for i := 0; i < len(pairs) && err == nil; i += 2 {
		if !bytes.Contains(text, []byte(pairs[i])) {
			return fmt.Errorf("%s lacks %q", from, pairs[i])
		}
		text = bytes.ReplaceAll(text, []byte(pairs[i]), []byte(pairs[i+1]))
	}
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.dir, to), text, 0o600)
}

func (s *site) chooseAddresses(context.Context) error {
	root, rootErr := os.Getwd()
	ports, err := testcluster.FreePorts(2)
	if err := errors.Join(rootErr, err); err != nil {
		return err
	}
	var endpoints []string
	for i, p := range testcluster.Hosts(s.dir, nodes) {
		s.places = append(s.places, testcluster.Place{
			API: net.JoinHostPort(hostOf(p), strconv.Itoa(defaults.APIPort+1)),
			Dir: filepath.Join(s.dir, fmt.Sprintf("host-%c", 'a'+i)),
		})
		endpoints = append(endpoints, s.places[i].API)
	}
	s.mocks, s.proxy = fmt.Sprint("127.0.0.1:", ports[0]), fmt.Sprint("127.0.0.1:", ports[1])
	ca := filepath.Join(s.dir, "certs", "ca.pem")
	s.env = append(os.Environ(), "ROOT="+root, "PATH="+root+":"+os.Getenv("PATH")+":/usr/sbin",
		"RAFT_ENDPOINTS="+strings.Join(endpoints, ","), "RAFT_TLS_CA="+ca, "TLS_CA="+ca,
		"NODE_EXTRA_CA_CERTS="+ca, "SSL_CERT_FILE="+ca)
	return nil
}

func hostOf(p testcluster.Place) string {
	host, _, _ := net.SplitHostPort(p.API) // it has a port
	return host
}

// hosts returns the addresses of the hosts, with commas between them.
func (s *site) hosts() string {
	var list []string
	for _, p := range s.places {
		list = append(list, hostOf(p))
	}
	return strings.Join(list, ",")
}

// install builds the image, the certificates, and a copy of the shop with the load.
func (s *site) install(ctx context.Context) error {
	if err := s.sh(ctx, `docker build --tag %s "$ROOT"`, filepath.Base(s.dir)); err != nil {
		return err
	}
	s.hasImage = true
	return s.sh(ctx, `set -e
		tidelock certs init
		tidelock certs node --shared --hosts 127.0.0.1,%s
		mkdir backups %s
		cp "$ROOT"/examples/{shop/*.*,docker/haproxy.cfg} "$ROOT"/cli/internal/lab/soak/load/* .
		"$ROOT"/transport/sdk/pack.sh packages 1.2.3
		./build.sh packages
		esbuild load.ts --bundle --platform=node --external:tidelock --outfile=build/load.js`,
		s.hosts(), keptDir)
}

func (s *site) hold() time.Duration { return min(max(s.period, minHold), shopHold) }

// configure adapts the files of the examples to the site.
func (s *site) configure(context.Context) error {
	var old, servers string
	for id := 1; id <= 6; id++ {
		old += fmt.Sprintf("    server node%d node%[1]d:810%[1]d\n", id)
	}
	for _, p := range s.places {
		servers += fmt.Sprintf("    server %s %s\n", filepath.Base(p.Dir), p.API)
	}
	settings := fmt.Sprintf("discover = %s\nbackup = %s?every=%v&keep=2&log=on\n", s.hosts(),
		s.backupURL(), max(s.period, time.Minute))
	for _, port := range []string{"transport", "api"} {
		settings += "\n[" + port + ".tls]\n" +
			"cert = certs/node.pem\nkey = certs/node.key\nca = certs/ca.pem\n"
	}
	return errors.Join(
		s.edit("haproxy.cfg", "haproxy.cfg", old, servers, "bind :8000", "bind "+s.proxy,
			"resolvers docker\n    nameserver dns 127.0.0.11:53\n", "",
			" resolvers docker init-addr none", ""),
		s.edit("config.ini", "config.ini", "127.0.0.1:8000", s.mocks, "base_address = 127.0.0.1\n", "",
			"[nodes]\n1 = 127.0.0.1\n2 = 127.0.0.1\n3 = 127.0.0.1\n", settings),
		s.edit("shop.lua", "shop.lua", "15 * 60 * 1000", fmt.Sprint(s.hold().Milliseconds())))
}

func (s *site) backupURL() string { return "file://" + filepath.Join(s.dir, "backups") }

// connect turns access control on, and sets s.cluster, whose members only stand for the containers.
func (s *site) connect(ctx context.Context) error {
	if err := s.sh(ctx, "./access.sh ."); err != nil {
		return err
	}
	s.env = append(s.env, "RAFT_TOKEN_FILE=root.token")
	ca, caErr := os.ReadFile(filepath.Join(s.dir, "certs", "ca.pem"))
	token, err := os.ReadFile(filepath.Join(s.dir, "root.token"))
	if err := errors.Join(caErr, err); err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	cluster, err := testcluster.New(s.places, client.Config{
		TLS:         &tls.Config{RootCAs: roots},
		Credentials: &core.Credentials{Token: string(bytes.TrimSpace(token))},
	})
	if err != nil {
		return err
	}
	for range s.places {
		cluster.Add("", nil)
	}
	s.cluster = cluster
	return nil
}

func (s *site) startProxy(ctx context.Context) error {
	c := exec.Command("bash", "-c", "exec haproxy -db -f haproxy.cfg >haproxy.log 2>&1")
	c.Dir, c.Env = s.dir, s.env
	process, err := testcluster.Start(c)
	if err != nil {
		return err
	}
	s.haproxy = process
	s.meter.follow(proxyProcess, process.PID())
	return testcluster.Await(ctx, "haproxy", func() bool {
		conn, err := net.Dial("tcp", s.proxy)
		return err == nil && conn.Close() == nil
	})
}
