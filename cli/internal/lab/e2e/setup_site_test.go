package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

const (
	clusterName = "db.example.org"
	configFile  = "/etc/tidelock/tidelock.ini"
	writePause  = 100 * time.Millisecond // between two writes of the ledger
)

// site is the set-up that the manual recommends: hosts with equal ports behind one DNS name, one
// configuration file, the shared certificate, access control, scheduled backups, and the
// application in the named machine shop. raft-client finds the cluster by that file on the hosts,
// and by a context at the desk.
type site struct {
	t     *testing.T
	dir   string
	names *nameServer
	token string          // of the admin root
	typed map[string]bool // the commands of commandJobs that have run

	desk  *computer
	hosts []*computer // whose nodes are members
	added int         // the number of hosts that have ever existed

	// The first four hosts, in the order of their addresses in the name.
	entrance *computer // a voter, and the only host without a replica of shop
	voter    *computer
	spare    *computer // the learner
	founder  *computer // node 1

	// Once the nodes demand a client certificate: its name, and the flags that give it to curl.
	certificate, curlFlags string

	ledger      *tally // the numbers in shop
	stopWriting func()
}

// addHost connects a host to the network, adds it to the name, and installs the configuration.
func (s *site) addHost() *computer {
	s.t.Helper()
	h := s.addComputer()
	h.run(`mkdir /etc/tidelock && cp "$DESK"/{tidelock.ini,certs/{ca.pem,node.*,gateway.*}} ` +
		`/etc/tidelock`).ok()
	s.names.add(clusterName, h)
	s.hosts = append(s.hosts, h)
	return h
}

// addComputer connects a computer to the network.
func (s *site) addComputer() *computer {
	s.t.Helper()
	s.added++
	name, ip := fmt.Sprintf("host-%c", 'a'+s.added-1), fmt.Sprint("10.9.0.", 10+s.added)
	holder := launch(s.t, exec.Command("unshare", "--net", "--mount", "--uts",
		"sh", "-c", "echo ready; exec sleep infinity"))
	holder.name = name
	holder.WaitFor(s.t, "ready")
	c := s.newComputer(name, ip, holder.process.PID())
	s.desk.run("ip link add %s up master br0 type veth peer name eth0 netns %d", name, c.pid).ok()
	c.run("hostname %s && ip link set lo up && ip address add %s/24 dev eth0 && ip link set eth0 up",
		name, ip).ok()
	return c
}

// host returns the host of a node.
func (s *site) host(id core.NodeID) *computer {
	s.t.Helper()
	i := slices.IndexFunc(s.hosts, func(h *computer) bool { return h.id == id })
	if i < 0 {
		s.t.Fatalf("no host has node %d", id)
	}
	return s.hosts[i]
}

// forget notes that the node of a host is no member any more. The host stays in the name.
func (s *site) forget(h *computer) {
	s.hosts = slices.DeleteFunc(s.hosts, func(other *computer) bool { return other == h })
}

func (s *site) number(text string) int {
	s.t.Helper()
	n, err := strconv.Atoi(text)
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

// start starts the node of a host.
func (c *computer) start() {
	c.node = c.background(c.program + " --config " + configFile + " " + c.flags)
}

// stop stops the node of a host with SIGTERM.
func (c *computer) stop() {
	c.site.t.Helper()
	if code := c.node.Stop(c.site.t); code != exit.OK {
		c.site.t.Errorf("the node of %s has ended with code %d", c.name, code)
	}
}

// restart restarts the node of a host, and waits until the next may be stopped.
func (c *computer) restart() {
	c.site.t.Helper()
	c.stop()
	c.start()
	c.awaitProbe("readyz")
	c.site.awaitHealth()
}

// startAfterExit starts a node that has exited, as the systemd unit does.
func (c *computer) startAfterExit() {
	c.site.t.Helper()
	select {
	case <-c.node.process.Ended():
		code := c.node.Wait(c.site.t)
		if slices.Contains([]exit.Code{0, 4, 64, 65}, code) {
			c.site.t.Fatalf("the node of %s has ended with code %d, after which systemd does not "+
				"start it again:\n%s", c.name, code, c.node.Output())
		}
		c.start()
	default:
	}
}

// curl returns the beginning of a line by which the desk asks a port of this host by the name.
func (c *computer) curl(port int) string {
	return fmt.Sprintf("curl -sS --fail-with-body -m %.0f --cacert certs/ca.pem --resolve %s:%d:%s",
		requestTime.Seconds(), clusterName, port, c.ip)
}

// probe asks the node for livez, readyz or safez.
func (c *computer) probe(name string) printed {
	s := c.site
	s.t.Helper()
	return s.desk.run("%s %s https://db.example.org:8101/%s", c.curl(8101), s.curlFlags, name)
}

// awaitProbe waits until the node passes a probe.
func (c *computer) awaitProbe(probe string) {
	c.site.t.Helper()
	c.awaitProbeFor(stepTime, probe)
}

func (c *computer) awaitProbeFor(limit time.Duration, probe string) {
	s := c.site
	s.t.Helper()
	for began := time.Now(); ; testcluster.Sleep(s.t.Context(), stepPause) {
		c.startAfterExit()
		p := c.probe(probe)
		if p.Code == exit.OK {
			return
		}
		if time.Since(began) > limit {
			s.t.Fatalf("%s does not pass %s within %v:\n%v", c.name, probe, limit, p)
		}
	}
}

// identify waits until a host has the directory of a node, and takes the highest id.
func (c *computer) identify() {
	c.site.t.Helper()
	id := c.await(`(?s).*node(\d+)\n`, "ls -v /var/lib/tidelock")
	c.id = core.NodeID(c.site.number(id))
}

// data returns the directory of the host's node.
func (c *computer) data() string { return fmt.Sprint("/var/lib/tidelock/node", c.id) }

// awaitLife waits until the nodes of all hosts answer.
func (s *site) awaitLife() {
	s.t.Helper()
	for _, h := range s.hosts {
		h.awaitProbe("livez")
	}
}

// awaitHealth waits until cluster status exits with 0, after which the guides allow the next step.
func (s *site) awaitHealth() {
	s.t.Helper()
	s.desk.await(`tolerates [1-9]`, "raft-client cluster status")
}

// listFindings is a filter that prints the findings of a report in JSON, and noFinding matches its
// output for none. It leaves out long_command, which installing a script causes on a busy machine.
const (
	listFindings = `jq -c '[.findings[] | select(.cause != "long_command") | del(.remedies)]'`
	noFinding    = `^\[]\n$`
)

// awaitNoFinding waits until cluster why finds nothing.
func (s *site) awaitNoFinding() {
	s.t.Helper()
	s.desk.await(noFinding, "raft-client cluster why --output json | %s", listFindings)
}

// awaitFinding waits until cluster why on a computer reports a cause, and returns its paragraph.
func (c *computer) awaitFinding(cause string) string {
	c.site.t.Helper()
	return c.await(`(?m)^((?:error|warning) `+cause+`: .*\n(?:  .*\n)*)`,
		"raft-client cluster why || true")
}

// restartAll restarts one node at a time, with the flags that a function returns for its host.
func (s *site) restartAll(flags func(h *computer) string) {
	s.t.Helper()
	for _, h := range s.hosts {
		h.flags = flags(h)
		h.restart()
	}
}

// same returns a function for restartAll that gives all hosts the same flags.
func same(flags string) func(*computer) string { return func(*computer) string { return flags } }

// configure appends lines to the configuration file, and restarts one node at a time.
func (s *site) configure(lines ...string) {
	s.t.Helper()
	for _, h := range s.hosts {
		h.run("echo '%s' >>%s", strings.Join(lines, "\n"), configFile).ok()
		h.restart()
	}
}

// lead makes the node of a host the leader of default.
func (s *site) lead(h *computer) {
	s.t.Helper()
	s.desk.await(fmt.Sprintf(`leader=%d `, h.id),
		"raft-client cluster transfer %d; raft-client cluster health", h.id)
}

// replicas returns the hosts that have a replica of a machine, by the list of machines.
func (s *site) replicas(machine string) (hosts []*computer) {
	s.t.Helper()
	var list []struct{ Replicas []core.NodeID }
	s.desk.run("raft-client machine list %s --output json", machine).decode(&list)
	if len(list) != 1 {
		s.t.Fatalf("got %d machines named %s, want 1", len(list), machine)
	}
	for _, id := range list[0].Replicas {
		hosts = append(hosts, s.host(id))
	}
	return hosts
}

// serve serves HTTPS at the desk until the job ends, and returns the URL.
func (s *site) serve(handler http.Handler) string {
	s.t.Helper()
	listener, err := net.Listen("tcp", deskIP+":0")
	if err != nil {
		s.t.Fatal(err)
	}
	server, files := &http.Server{Handler: handler}, tlsFiles(s.certs(), "gateway")
	s.t.Cleanup(func() { _ = server.Close() })
	go func() { _ = server.ServeTLS(listener, files.Cert, files.Key) }() // ends with the server
	return fmt.Sprint("https://desk:", listener.Addr().(*net.TCPAddr).Port)
}

// certs returns the directory of the certificates at the desk.
func (s *site) certs() string { return filepath.Join(s.desk.home, "certs") }

// dialer returns a dialer that trusts the authority, also after its file has changed. An empty name
// verifies the host of each address.
func (s *site) dialer(name string) *secure.Dialer {
	s.t.Helper()
	files := secure.Files{CA: filepath.Join(s.certs(), "ca.pem")}
	if s.certificate != "" {
		files = tlsFiles(s.certs(), s.certificate)
	}
	d, err := secure.NewDialer(files, name, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return d
}

// connect returns a client of shop.
func (s *site) connect(d *secure.Dialer, endpoint string) *client.Client {
	s.t.Helper()
	return s.connectTo("shop", d, endpoint)
}

func (s *site) connectTo(machine string, d *secure.Dialer, endpoint string) *client.Client {
	s.t.Helper()
	c, err := client.New(client.Config{
		Endpoints: []string{endpoint}, Machine: machine, Dial: d.Dial,
		Credentials: &core.Credentials{Token: s.token},
	})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = c.Close() })
	return c
}

// startWriting has a new client add numbers to the ledger through the name, until stopWriting is
// called. A write that fails is an error, so a job that takes the cluster down stops writing first.
func (s *site) startWriting() {
	s.t.Helper()
	s.ledger.client = s.connect(s.dialer(""), clusterName+":8101")
	s.write()
	ctx, cancel := context.WithCancel(context.Background())
	var writer sync.WaitGroup
	writer.Go(func() { // ended by stopWriting
		for testcluster.Sleep(ctx, writePause) && s.write() {
		}
	})
	s.stopWriting = func() {
		cancel()
		writer.Wait()
	}
}

// write adds a number to the ledger, and reports whether that was acknowledged.
func (s *site) write() bool {
	ctx, cancel := context.WithTimeout(context.Background(), requestTime)
	defer cancel()
	err := s.ledger.add(ctx, s.t)
	if err != nil {
		s.t.Errorf("a write of the ledger has failed: %v", err)
	}
	return err == nil
}

// writeBy adds a number to the ledger by a line of the shell, in which $n is the number. The line
// must print that number, as the command does.
func (c *computer) writeBy(line string) {
	c.site.t.Helper()
	n := c.site.ledger.next.Add(1)
	p := c.run("n=%d; %s", n, line)
	p.is(fmt.Sprintf(`\b%d\b`, n))
	c.site.ledger.note(n, p.Code == exit.OK)
}

// checkLedger stops writing, and compares each replica of shop with the acknowledged writes.
func (s *site) checkLedger() {
	s.t.Helper()
	s.stopWriting()
	if !s.write() {
		return
	}
	last := s.ledger.next.Load()
	for _, h := range s.replicas("shop") {
		n := &Node{Place: testcluster.Place{ID: h.id, API: h.ip + ":8101"}}
		s.ledger.client = s.connect(s.dialer(clusterName), n.API)
		Eventually(s.t, "the last write on "+h.name, func() bool {
			return len(s.ledger.page(s.t, n, last)) > 0
		})
		s.ledger.check(s.t, n)
	}
}
