//go:build setup

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// siteVariable names the empty directory of a test that runs in namespaces of its own.
const siteVariable = "E2E_SITE"

// TestRecommendedSetup runs each job on a new site. The test starts itself again for each, in
// namespaces that end with it, so the jobs share nothing.
func TestRecommendedSetup(t *testing.T) {
	for _, j := range jobs {
		t.Run(j.name, func(t *testing.T) {
			if dir := os.Getenv(siteVariable); dir != "" {
				j.runOn(newSite(t, dir))
				return
			}
			if j.example != "" {
				buildExample(t, j.example)
			}
			t.Parallel()
			inNamespaces(t)
		})
	}
}

// buildExample adds the program of a module in examples to the programs.
func buildExample(t *testing.T, name string) {
	build := exec.CommandContext(t.Context(), "go", "build", "-o", programs.dir, "./cmd/"+name)
	build.Dir = filepath.Join(manual, "../examples", name)
	build.Env = append(os.Environ(), "GOWORK=off")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", name, err, output)
	}
}

// inNamespaces runs the current test in another process, with its own network and mounts.
func inNamespaces(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	limit := "8m"
	if isFullSize() {
		limit = "40m"
	}
	command := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "--net", "--mount",
		"--pid", "--fork", "--kill-child", "--mount-proc", self, "-test.v", "-test.timeout="+limit,
		"-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$")
	command.Env = append(os.Environ(), programsVariable+"="+programs.dir, siteVariable+"="+t.TempDir())
	output, err := command.CombinedOutput()
	if err != nil || !strings.Contains(string(output), "--- PASS: "+t.Name()) {
		t.Errorf("%v\n%s", err, output)
	} else if isFullSize() { // for the figures
		t.Logf("%s", output)
	}
}

// runOn does the job between two checks of the ledger, and compares the commands that the job has
// run with the table.
func (j job) runOn(s *site) {
	s.startWriting()
	defer func() { s.stopWriting() }() // before the nodes are killed, also if the job fails
	j.run(s)
	s.awaitHealth()
	s.checkLedger()
	s.desk.run("raft-client get greeting").is(`^hello\n$`)
	for command, row := range commandJobs {
		if row.job == j.name && !s.typed[command] {
			s.t.Errorf("the table names this job for %q, which it has not run", command)
		}
	}
}

// newSite follows docs/operate/deploy.md on four hosts, and creates the machine shop.
func newSite(t *testing.T, dir string) *site {
	if os.Getpid() != 1 {
		t.Fatalf("%s is set outside the namespaces of a job; a site would mount over /etc", siteVariable)
	}
	s := &site{t: t, dir: dir, typed: map[string]bool{}, ledger: emptyTally()}
	s.connectDesk()
	s.desk.run("tidelock certs init").ok()
	s.desk.run("tidelock certs node --shared --hosts 'db.example.org,*.db.example.org'").ok()
	s.desk.run("tidelock certs gateway --hosts api.example.org,desk").ok()
	for range 4 {
		s.addHost()
	}
	for _, h := range s.hosts {
		h.start()
	}
	s.awaitLife()
	s.hosts[1].run("raft-node init --config %s", configFile).is(`^OK cluster=tidelock nodes=4\n`)
	s.addRoot(s.hosts[1])
	s.assignParts()
	s.desk.run("raft-client put greeting hello").ok()
	s.desk.run("raft-client machine create shop --script shop.lua").ok()
	s.desk.run("raft-client machine set shop --nodes %d,%d,%d",
		s.founder.id, s.voter.id, s.spare.id).ok()
	s.names.set(clusterName, s.entrance, s.voter, s.spare, s.founder)
	s.awaitHealth()
	if t.Failed() {
		t.FailNow()
	}
	return s
}

// connectDesk makes the namespaces of this process the operator's computer, which also has the
// network's bridge and name servers. All files are in memory, so that no job waits for a disk.
func (s *site) connectDesk() {
	setUp := exec.Command("bash", "-ec", fmt.Sprintf(`
		mount -t tmpfs -o size=8g none "$0"
		mkdir "$0/etc" "$0/mnt" "$0/mnt/backups"
		mount --rbind /etc "$0/etc"
		ip link set lo up
		ip link add br0 up address 02:00:00:00:00:01 type bridge # or a new host may change it
		for ip in %s %s %s; do ip address add $ip/24 dev br0; done`,
		deskIP, firstNameServer, secondNameServer), s.dir)
	if output, err := setUp.CombinedOutput(); err != nil {
		s.t.Fatalf("%v\n%s", err, output)
	}
	s.names = startNameServer(s.t)
	s.desk = s.newComputer("desk", deskIP, os.Getpid())
	s.desk.run(`cp "$FILES"/* .`).ok()
}

// addRoot adds an admin on the host of init, and gives its token to all computers: to the hosts in
// their environment, and to the desk in a context.
func (s *site) addRoot(h *computer) {
	s.hosts[2].run("raft-client put greeting stranger").exits(exit.Failed, `unauthenticated`)
	h.run("stat -c %%a %s.admin-token", configFile).is(`^600\n`)
	h.run("raft-client user add root --role admin --no-password").ok()
	s.token = h.run("raft-client token create root").ok()
	h.run("rm %s.admin-token", configFile).ok()
	s.desk.run("echo $TOKEN | raft-client context add prod --endpoints db.example.org:8101 " +
		"--tls.ca certs/ca.pem --token-stdin --use").ok()
}

// assignParts waits until each host is a member, and finds the hosts for the parts of the site.
func (s *site) assignParts() {
	s.desk.await(`(?s)(voter.*){3}`, "raft-client cluster members")
	for _, h := range s.hosts {
		h.identify()
	}
	spare := s.desk.await(`(?m)^(\d+) +learner`, "raft-client cluster members")
	s.founder = s.host(1)
	s.spare = s.host(core.NodeID(s.number(spare)))
	others := slices.DeleteFunc(slices.Clone(s.hosts), func(h *computer) bool {
		return h == s.founder || h == s.spare
	})
	s.entrance, s.voter = others[0], others[1]
}
