//go:build sdk

package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

const batchesBetween = 150 // two changes of the cluster

var orderMachines = []string{core.DefaultMachine, "shop", "club"}

// orderRun has a cluster, and programs that write to all its machines through a network.
type orderRun struct {
	app
	t        *testing.T
	network  network
	tokens   map[string]string
	writers  map[string]*driver // by language
	outcomes map[journal][]appended
	counts   map[string]int // for the log
}

// TestSDKKeepsOrderOnAFaultyNetwork, and applies each command once, while leaders move and are
// killed, and while sessions are closed.
func TestSDKKeepsOrderOnAFaultyNetwork(t *testing.T) {
	t.Run("nodes", func(t *testing.T) {
		r := newOrderRun(t)
		var urls []string
		for _, node := range r.urls {
			urls = append(urls, r.network.proxy(t, node))
		}
		r.run(urls...)
	})
	t.Run("balancer", func(t *testing.T) {
		r := newOrderRun(t)
		r.run(r.network.proxy(t, append(r.urls, r.startGateway(t))...))
	})
}

func newOrderRun(t *testing.T) *orderRun {
	script := journalScript(t)
	r := &orderRun{t: t, outcomes: map[journal][]appended{}, counts: map[string]int{}}
	r.Cluster = programs.Cluster(t, 3, "--script", script)
	r.Leader(t)
	for _, n := range r.Nodes() {
		r.urls = append(r.urls, "http://"+n.API)
	}
	for _, machine := range orderMachines[1:] {
		r.says(t, "machine create "+machine+" --script "+script, exit.OK, "OK")
	}
	return r
}

// run makes ORDER_ROUNDS rounds, by default one, and checks all journals.
func (r *orderRun) run(urls ...string) {
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("ORDER_ROUNDS"), "1"))
	if err != nil || rounds < 1 {
		r.t.Fatal("ORDER_ROUNDS must be a positive number")
	}
	r.startWriters(strings.Join(urls, ","))
	for range rounds {
		r.load() // in the sessions that the clients have
		r.network.setClosing(true)
		r.load(expiredSession, "Refused session_expired") // the latter after several closes in a row
		r.network.setClosing(false)
		r.network.closeAll(r.t, r.urls[0])
		r.load() // a session that was closed in a pause makes no command Unknown
	}
	for _, w := range r.writers {
		w.in.Close()
		w.expect("closed")
	}
	r.network.copies.Wait()
	for j, outcomes := range r.outcomes {
		numbers := readJournal[int](r.t, j, r.Node(1), r.tokens["root"])
		if err := checkJournal(numbers, outcomes); err != nil {
			r.t.Errorf("%s on %s: %v", j.Writer, j.Machine, err)
		}
	}
	counts, _ := json.Marshal(r.counts) // cannot fail
	r.t.Logf("%d journals, %d batches, %d faults, %d closes of sessions, %s", len(r.outcomes),
		r.network.batches.Load(), r.network.faults.Load(), r.network.closed.Load(), counts)
}

func (r *orderRun) startWriters(urls string) {
	t, machines := r.t, strings.Join(orderMachines, ",")
	r.tokens = r.enableAccess(t, "ann", "bo", "cy")
	t.Setenv("RAFT_TOKEN", r.tokens["root"])
	for _, user := range []string{"ann", "bo", "cy"} {
		r.says(t, "role grant "+user+" write --on-machine *", exit.OK, "OK")
	}
	renewed := func(user string) string {
		return strings.TrimSpace(r.says(t, "token create "+user, exit.OK, "tl."))
	}
	r.writers = map[string]*driver{
		"JavaScript": startDriver(t, []string{"node", "--no-warnings", "order.mjs", urls, machines,
			r.tokens["ann"], renewed("ann"), r.tokens["bo"], renewed("bo")}),
		"Python": startDriver(t, []string{python(), "-u", "order.py", urls, machines, r.tokens["cy"]}),
	}
}

// load makes the writers work while the leaders change, and then pause. Commands may end with the
// allowed errors.
func (r *orderRun) load(allowed ...string) {
	for _, w := range r.writers {
		fmt.Fprintln(w.in, "write")
		w.expect("writing")
	}
	var leader *Node
	r.awaitProgress()
	for _, i := range rand.Perm(len(orderMachines)) {
		leader = r.nodes[rand.IntN(len(r.nodes))]
		r.moveLeader(r.t, orderMachines[i], leader.ID)
		r.counts["transfers"]++
	}
	r.awaitProgress()
	leader.Kill(r.t)
	r.counts["kills"]++
	r.awaitProgress()
	leader.Restart(r.t)
	r.awaitProgress()
	for _, w := range r.writers {
		fmt.Fprintln(w.in, "pause")
	}
	for language := range r.writers {
		r.collect(language, allowed)
	}
}

func (r *orderRun) awaitProgress() {
	goal := r.network.batches.Load() + batchesBetween
	Eventually(r.t, "batches", func() bool { return r.network.batches.Load() >= goal })
}

// collect reads the outcomes of a program that pauses.
func (r *orderRun) collect(language string, allowed []string) {
	var outcomes []appended
	line := r.writers[language].next()
	if json.Unmarshal([]byte(line), &outcomes) != nil || len(outcomes) == 0 {
		r.t.Fatalf("%s: got %s, want outcomes\n%s", language, line, r.writers[language].rest())
	}
	for _, o := range outcomes {
		if o.Error != "" && !slices.Contains(allowed, o.Error) {
			r.t.Fatalf("%s, after %d kills: %+v", language, r.counts["kills"], o)
		}
		r.outcomes[o.journal] = append(r.outcomes[o.journal], o)
		r.counts[language+" "+cmp.Or(o.Error, "results")]++
	}
}

// TestSDKCallsInJavaScript runs the package's own tests of time, order and sockets.
func TestSDKCallsInJavaScript(t *testing.T) {
	a := startApp(t, programs, 1)
	tokens := a.enableAccess(t, "ann", "bo")
	command := inSDK(t, "TIDELOCK_URL="+a.urls[0],
		"TIDELOCK_TOKENS=ann="+tokens["ann"]+" bo="+tokens["bo"],
		"timeout", "3m", "node", "calls.test.mjs")
	if output, err := command.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

// TestSDKReportsAWrongAuthorityAtOnceInJavaScript, unless another URL serves the call.
func TestSDKReportsAWrongAuthorityAtOnceInJavaScript(t *testing.T) {
	certs := makeCertificates(t)
	flags := append(tlsFlags("api.tls", certs, "node-1"), "--script", appScript(t))
	secure := "https://" + programs.Cluster(t, 1, flags...).Node(1).API
	a := startApp(t, programs, 1)
	plain := strings.Replace(a.urls[0], "http:", "https:", 1)
	add := a.add("n").using("timeout", 3600)
	d := newDriver(t, "node")
	d.want(add.at(secure), "Refused no_answer")
	d.want(add.at(secure, plain, secure).with("key", "k"), "Refused no_answer")
	d.want(add.at(secure, plain, a.urls[0]), "1")
	d = newDriver(t, "node", "NODE_EXTRA_CA_CERTS="+filepath.Join(certs, "ca.pem"))
	d.want(add.at(strings.Replace(secure, "https:", "http:", 1), secure), "1")
}
