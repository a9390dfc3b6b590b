package e2e

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// The job that replaces all hosts as docs/operate/nodes.md says, without an operator.

// isFullSize reports whether make test-replace-all runs the job.
func isFullSize() bool { return os.Getenv("E2E_FULL_SIZE") != "" }

// healSize is the size of replaceAllJob.
type healSize struct {
	flags     string        // of all nodes
	moveAfter time.Duration // the silence after which these flags let replicas move
	tenants   int           // the small machines
	bulkBytes int           // the size of the machine bulk
}

var (
	smallHeal = healSize{"--replace-after 5s", 5 * time.Second, 3, 2 << 20}
	fullHeal  = healSize{"", 5 * time.Minute, 100, 200 << 20}
)

// replaceAllJob replaces three hosts by a loop that only starts a host, waits for /safez, and
// destroys another.
func replaceAllJob(s *site) {
	size := smallHeal
	if isFullSize() {
		size = fullHeal
	}
	s.shrinkToThree(size.flags)
	s.desk.run("raft-client user add app --no-password").ok()
	s.desk.run("raft-client role grant app write --on-machine shop").ok()
	asApp := "RAFT_TOKEN=" + s.desk.run("raft-client token create app").ok() + " " + onShop
	ledgers := append(s.createMachines(size), s.newKeyLedger(core.DefaultMachine))
	stop := s.keepWriting(ledgers)
	defer stop()

	began, healTime := time.Now(), 2*(size.moveAfter+stepTime)
	var fresh *computer
	for _, old := range slices.Clone(s.hosts) {
		fresh = s.addHost()
		fresh.flags = size.flags
		fresh.start()
		fresh.awaitProbeFor(healTime, "safez")
		destroyed := time.Now()
		old.destroy()
		if p := fresh.probe("safez"); p.Code == exit.OK && time.Since(destroyed) < size.moveAfter {
			s.t.Errorf("%v\nwant a failure, because %s is destroyed", p, old.name)
		}
		s.forget(old)
		s.names.set(clusterName, s.hosts...)
	}
	fresh.awaitProbeFor(healTime, "safez")
	stop()
	s.reportPauses(time.Since(began), ledgers)

	for _, h := range s.hosts {
		h.identify()
	}
	s.awaitHealth()
	var checks sync.WaitGroup
	for _, l := range ledgers {
		checks.Go(l.check)
	}
	checks.Wait()
	fresh.run("raft-client machine drop bulk --confirm bulk").is(`^OK dropped=bulk`)
	fresh.run("%s call deposit 1", asApp).ok()
	fresh.run("raft-client role revoke app write --on-machine shop").ok()
	fresh.run("%s call deposit 1", asApp).exits(exit.Failed, `forbidden`)
}

// shrinkToThree removes the spare, and gives the other nodes some flags.
func (s *site) shrinkToThree(flags string) {
	s.desk.run("raft-client cluster remove %d", s.spare.id).ok()
	s.spare.node.Stop(s.t)
	s.forget(s.spare)
	s.names.set(clusterName, s.hosts...)
	if flags != "" {
		s.restartAll(same(flags))
	}
}

// createMachines creates the tenants and bulk, and returns their ledgers.
func (s *site) createMachines(size healSize) (ledgers []*keyLedger) {
	const valueBytes = 512 << 10
	for i := range size.tenants {
		name := fmt.Sprint("tenant-", i)
		s.desk.run("raft-client machine create %s --script kv", name).ok()
		l := s.newKeyLedger(name)
		l.pause = writePause * time.Duration(1+size.tenants/5) // so that all of them cost little
		l.put("first")                                         // or all would connect at once
		l.longest, ledgers = 0, append(ledgers, l)
	}
	s.desk.run("raft-client machine create bulk --script kv --max-size 1GiB").ok()
	bulk, noise := s.newKeyLedger("bulk"), make([]byte, base64.StdEncoding.DecodedLen(valueBytes))
	for range size.bulkBytes / valueBytes {
		rand.Read(noise)
		if !bulk.put(base64.StdEncoding.EncodeToString(noise)) {
			s.t.FailNow()
		}
	}
	bulk.longest = 0
	return append(ledgers, bulk)
}

// keepWriting writes to each ledger until stop is called, or a write fails.
func (s *site) keepWriting(ledgers []*keyLedger) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var writers sync.WaitGroup
	for i, l := range ledgers {
		writers.Go(func() { // ended by stop
			testcluster.Sleep(ctx, l.pause*time.Duration(i)/time.Duration(len(ledgers)))
			for l.put("kept") && testcluster.Sleep(ctx, l.pause) {
			}
		})
	}
	return func() {
		cancel()
		writers.Wait()
	}
}

func (s *site) reportPauses(total time.Duration, ledgers []*keyLedger) {
	var ofDefault, ofNamed time.Duration
	writes := 0
	for _, l := range ledgers {
		writes += len(l.lengths)
		if l.machine == core.DefaultMachine {
			ofDefault = l.longest
		} else {
			ofNamed = max(ofNamed, l.longest)
		}
	}
	s.t.Logf("all hosts were replaced in %v, beside %d writes; the longest pause of a write was %v "+
		"on default, and %v on the named machines", total.Round(time.Second), writes,
		ofDefault.Round(time.Millisecond), ofNamed.Round(time.Millisecond))
	if longest := max(ofDefault, ofNamed); longest > requestTime {
		s.t.Errorf("a write has taken %v, want at most %v", longest, requestTime)
	}
}

// keyLedger writes the keys 0, 1, 2 and so on to a machine with the script kv.
type keyLedger struct {
	site    *site
	machine string
	client  *client.Client
	pause   time.Duration // between two writes

	lengths []int         // of the acknowledged values, by key
	longest time.Duration // that a write has taken
}

func (s *site) newKeyLedger(machine string) *keyLedger {
	c := s.connectTo(machine, s.dialer(""), clusterName+":8101")
	return &keyLedger{site: s, machine: machine, client: c, pause: writePause}
}

// put writes the next key, and reports whether that was acknowledged.
func (l *keyLedger) put(value string) bool {
	began := time.Now()
	_, ok := l.do(core.RequestCommand, "put", fmt.Sprint(len(l.lengths)), value)
	if ok {
		l.lengths, l.longest = append(l.lengths, len(value)), max(l.longest, time.Since(began))
	}
	return ok
}

// check reads each acknowledged key, up to the first that is wrong.
func (l *keyLedger) check() {
	for key, want := range l.lengths {
		value, _ := l.do(core.RequestQuery, "get", fmt.Sprint(key))
		if text, _ := value.(string); len(text) != want {
			l.site.t.Errorf("key %d of %s has %d bytes, want %d", key, l.machine, len(text), want)
			return
		}
	}
}

// do calls a function that may run twice. It retries for so long that a pause can be measured.
func (l *keyLedger) do(kind core.RequestKind, function string, args ...any) (value any, ok bool) {
	ctx, cancel := context.WithTimeout(context.Background(), stepTime)
	defer cancel()
	data, err := scripting.EncodeCall(function, args...)
	var reply client.Reply
	for isDue := err == nil; isDue && ctx.Err() == nil; {
		reply, err = l.client.Do(ctx, client.Request{Kind: kind, Data: data})
		isDue = errors.Is(err, client.ErrUnavailable) || errors.Is(err, core.ErrUnknownOutcome)
	}
	if err == nil {
		value, err = scripting.DecodeValue(reply.Value)
	}
	if err != nil {
		l.site.t.Errorf("%s on %s: %v", function, l.machine, err)
	}
	return value, err == nil
}
