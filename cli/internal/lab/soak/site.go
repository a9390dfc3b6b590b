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
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	nodes      = 3
	nodeMemory = "1g"
	// shopHold is the time for which shop.lua keeps an open order. A short run lowers it to minHold.
	shopHold = 15 * time.Minute
	minHold  = time.Minute
)

// site is the installed shop with its nodes, its proxy and its load. All use free ports of the
// host's loopback address.
type site struct {
	dir    string        // of all files; its name is also that of the image
	period time.Duration // a fifth of the run

	env           []string // of the commands
	places        []testcluster.Place
	mocks, proxy  string // addresses
	cluster       *testcluster.Cluster
	haproxy       *testcluster.Process
	load          *load
	hasImage      bool
	hasContainers int
}

// open starts everything but the calls. The site has to be closed even after an error.
func (s *site) open(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		s.chooseAddresses, s.install, s.configure, s.startLoad, s.startNodes, s.startProxy,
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
	for _, p := range s.places[:s.hasContainers] {
		err = errors.Join(err, s.sh(ctx, "docker logs %s >node%d.log 2>&1", s.container(p.ID), p.ID),
			s.sh(ctx, "docker rm --force --volumes %s", s.container(p.ID)))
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
	ports, portsErr := testcluster.FreePorts(2)
	places, err := testcluster.Ports(s.dir, nodes)
	if err := errors.Join(rootErr, portsErr, err); err != nil {
		return err
	}
	s.places = places
	s.mocks, s.proxy = fmt.Sprint("127.0.0.1:", ports[0]), fmt.Sprint("127.0.0.1:", ports[1])
	ca := filepath.Join(s.dir, "certs", "ca.pem")
	s.env = append(os.Environ(), "ROOT="+root, "PATH="+root+":"+os.Getenv("PATH")+":/usr/sbin",
		"RAFT_ENDPOINTS="+testcluster.Endpoints(places), "RAFT_TLS_CA="+ca, "TLS_CA="+ca,
		"NODE_EXTRA_CA_CERTS="+ca, "SSL_CERT_FILE="+ca)
	return nil
}

// install builds the image, the certificates, and a copy of the shop with the load.
func (s *site) install(ctx context.Context) error {
	if err := s.sh(ctx, `docker build --tag %s "$ROOT"`, filepath.Base(s.dir)); err != nil {
		return err
	}
	s.hasImage = true
	return s.sh(ctx, `set -e
		tidelock certs init
		tidelock certs node 1 2 3 --hosts 127.0.0.1
		mkdir backups
		cp "$ROOT"/examples/{shop/*.*,docker/haproxy.cfg} "$ROOT"/cli/internal/lab/soak/load/* .
		"$ROOT"/transport/sdk/pack.sh packages 1.2.3
		./build.sh packages
		esbuild load.ts --bundle --platform=node --external:tidelock --outfile=build/load.js`)
}

func (s *site) hold() time.Duration { return min(max(s.period, minHold), shopHold) }

// configure adapts the files of the examples to the site.
func (s *site) configure(context.Context) error {
	var old, servers string
	for id := 1; id <= 6; id++ {
		old += fmt.Sprintf("    server node%d node%[1]d:810%[1]d\n", id)
	}
	for _, p := range s.places {
		servers += fmt.Sprintf("    server node%d %s\n", p.ID, p.API)
	}
	return errors.Join(
		s.edit("haproxy.cfg", "haproxy.cfg", old, servers, "bind :8000", "bind "+s.proxy,
			"resolvers docker\n    nameserver dns 127.0.0.11:53\n", "",
			" resolvers docker init-addr none", ""),
		s.edit("config.ini", "config.ini", "127.0.0.1:8000", s.mocks,
			"[nodes]\n1 = 127.0.0.1\n2 = 127.0.0.1\n3 = 127.0.0.1\n", ""),
		s.edit("shop.lua", "shop.lua", "15 * 60 * 1000", fmt.Sprint(s.hold().Milliseconds())))
}

func (s *site) backupURL() string { return "file://" + filepath.Join(s.dir, "backups") }

func (s *site) container(id core.NodeID) string { return fmt.Sprint(filepath.Base(s.dir), "-", id) }

// startNodes starts the containers, and turns access control on.
func (s *site) startNodes(ctx context.Context) error {
	for _, p := range s.places {
		flags := append(p.Flags("--peers", s.places), "--config", "config.ini", "--backup",
			fmt.Sprintf("'%s?every=%v&keep=2&log=on'", s.backupURL(), max(s.period, time.Minute)))
		for _, port := range []string{"transport", "api"} {
			flags = append(flags, fmt.Sprintf("--%s.tls.ca certs/ca.pem --%[1]s.tls.cert "+
				"certs/node-%d.pem --%[1]s.tls.key certs/node-%[2]d.key", port, p.ID))
		}
		err := s.sh(ctx, `docker create --name %s --memory %s --memory-swap %[2]s --network host \
			--env RAFT_BIND=127.0.0.1 --no-healthcheck --user "$(id -u):$(id -g)" \
			--volume "$PWD:$PWD" --workdir "$PWD" %s node %s`,
			s.container(p.ID), nodeMemory, filepath.Base(s.dir), strings.Join(flags, " "))
		if err != nil {
			return err
		}
		s.hasContainers++
		if err := s.sh(ctx, "docker start %s", s.container(p.ID)); err != nil {
			return err
		}
	}
	if err := s.sh(ctx, "RAFT_TIMEOUT=1m ./access.sh ."); err != nil {
		return err
	}
	s.env = append(s.env, "RAFT_TOKEN_FILE=root.token")
	return s.connect()
}

// connect sets s.cluster, whose members only stand for the containers.
func (s *site) connect() error {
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
	return testcluster.Await(ctx, "haproxy", func() bool {
		conn, err := net.Dial("tcp", s.proxy)
		return err == nil && conn.Close() == nil
	})
}

// pid returns the process of a node, or zero if it does not run.
func (s *site) pid(ctx context.Context, id core.NodeID) (int, error) {
	out, err := s.output(ctx, "docker inspect --format {{.State.Pid}} %s", s.container(id))
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(out)
}
