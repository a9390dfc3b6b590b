package whole

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

var disasterSeeds = flag.Uint64("whole.disasters", 4, "the number of seeds that lose all hosts")

// diary is a script that keeps words.
const diary = `local words = state.value("words", "")
return { name = "diary", version = 1,
  commands = { note = function(word) words:set(words:get() .. " " .. word) end },
  queries = { words = function() return words:get() end } }`

const (
	// promisedLag is the default lag of the archived log: older writes survive the loss of all hosts.
	promisedLag = 10 * time.Second
	// writePeriod is the time between two writes through each node.
	writePeriod = 400 * time.Millisecond
)

// disaster is a site with access control, named machines and an archived log, which loses all
// hosts. Its hosts are estate.named.
type disaster struct {
	*estate
	bucket   string
	machines []string
	login    []string // the flags of an admin
	appToken string

	words   int       // counts the writes
	written time.Time // when the last writes began
	writing sync.WaitGroup

	mu    sync.Mutex
	acked []ack // the writes that the present hosts must have
}

// ack is an acknowledged write.
type ack struct {
	machine, word string
	at            time.Time
	history       core.HistoryID // of the node that has answered; zero: unknown, or lost since
}

// TestRestoreBesideWaitingNodes destroys all hosts twice, and restores from the same URL.
func TestRestoreBesideWaitingNodes(t *testing.T) {
	for seed := uint64(1); seed <= *disasterSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withDisaster(t, seed, func(d *disaster) {
				d.work(d.Between(promisedLag, 2*promisedLag))
				for i := range 2 {
					d.destroy()
					d.begin(Pick(d.World, 3, 3, 4, 5))
					newRescue(d).run()
					d.checkRestored()
					if i == 0 {
						d.work(Pick(d.World, 0, d.Between(0, promisedLag), promisedLag+2*time.Second))
					}
				}
			})
		})
	}
}

// TestLogOfANewMachineGetsItsBackupAtOnce: until then, a restore depends on its ancestor.
func TestLogOfANewMachineGetsItsBackupAtOnce(t *testing.T) {
	dir := archive.Dir(t.TempDir())
	withHosting(t, Options{Nodes: 3, Adjust: func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: dir, Every: time.Hour, LogLag: promisedLag}
	}}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 3)
		folder := backupurl.Folder(dir, "a")
		h.Await("archive", func() error {
			_, err := os.Stat(string(dir) + "/machines/a/log")
			return err
		})
		h.Pass(time.Second)
		if list, _, err := archive.Newest(t.Context(), folder); len(list) == 0 {
			t.Errorf("got no backup, and the error %v", err)
		}
	})
}

// withDisaster runs a test with a new cluster of three hosts.
func withDisaster(t *testing.T, seed uint64, test func(*disaster)) {
	t.Setenv("TMPDIR", TempDir(t)) // otherwise the command of one host sets it for all
	w := &World{Plan: Plan{Seed: seed}, Rand: stream(seed, "disaster")}
	d := &disaster{bucket: filepath.Join(TempDir(t), "backups")}
	every := Pick(w, 8*time.Second, time.Hour)
	o := Options{
		Seed: seed, Script: diary, Latency: Pick(w, time.Millisecond, 10*time.Millisecond),
		Adjust: func(c *server.Config) {
			c.Backup = &archive.Schedule{Bucket: archive.Dir(d.bucket), Every: every, LogLag: promisedLag}
		},
	}
	Run(t, o, func(t *testing.T, c *Cluster) {
		w.Cluster, w.start = c, time.Now()
		defer func() { t.Logf("\n%s", &w.story) }()
		c.Site = w.newSite(Discovery{HasTLS: w.Chance(30)})
		d.estate = &estate{Site: c.Site, t: t}
		d.Note("latency %v, backups every %v, TLS %v", o.Latency, every, d.HasTLS)
		d.Check(os.Mkdir(d.bucket, 0o700))
		d.begin(MinVoters)
		wait, _ := d.Init(d.named[0], 0, Patience)
		d.Check(wait())
		d.furnish()
		test(d)
	})
}

// begin starts empty hosts, which wait.
func (d *disaster) begin(hosts int) {
	for _, h := range d.add(hosts) {
		h.Start()
	}
	d.Note("%v wait", addressesOf(d.named))
}

// furnish turns access control on, and creates the machines.
func (d *disaster) furnish() {
	do := func(line string) string {
		out, err := d.operate(d.named, append(strings.Fields(line), d.login...)...)
		d.Check(err)
		return strings.TrimSpace(out)
	}
	do("user add root --role admin --no-password")
	do("user add app --role write --no-password")
	d.appToken = do("token create app --expires 0")
	file := filepath.Join(d.Dir, "root.token")
	d.Check(os.WriteFile(file, []byte(do("token create root --expires 0")), 0o600))
	d.login = []string{"--token-file", file}
	do("access enable")
	do("role grant app write --on-machine *")
	do("machine create a --script " + d.script)
	do("machine create b --like a")
	do("machine create c --replicas 1 --script " + d.script)
	d.machines = []string{core.DefaultMachine, "a", "b", "c"}
}

// work lets time pass while all nodes get writes.
func (d *disaster) work(period time.Duration) {
	for end := time.Now().Add(period); time.Now().Before(end); d.Pass(writePeriod) {
		d.write()
	}
}

// write begins a write through each node that runs, if that is due. It checks that one history has
// acknowledged the earlier ones.
func (d *disaster) write() {
	if time.Since(d.written) < writePeriod {
		return
	}
	d.written = time.Now()
	for _, h := range d.named {
		d.Check(h.Reap())
		d.words++
		n, a := h.Node, ack{machine: d.machines[d.words%len(d.machines)], word: fmt.Sprint(d.words)}
		if n != nil {
			d.writing.Go(func() { d.note(n, a) }) // ends within a second
		}
	}
	d.words += 1 - len(d.named)%2 // so that each node gets each machine in turn
	var first core.HistoryID
	for _, a := range d.acks() {
		if first == 0 {
			first = a.history
		} else if a.history != 0 && a.history != first {
			d.t.Fatalf("the histories %v and %v have acknowledged writes", first, a.history)
		}
	}
}

// note sends a write, and records an acknowledgement.
func (d *disaster) note(n *server.Node, a ack) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	to, err := n.Machine(ctx, a.machine)
	if err == nil {
		_, err = to.Call(ctx, "note", a.word)
	}
	if err != nil {
		return
	}
	if h := n.Status().History; h != nil {
		a.history = h.ID
	}
	a.at = time.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.acked = append(d.acked, a)
}

func (d *disaster) acks() []ack {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.acked)
}

// destroy destroys all hosts, and takes them out of DNS. What the killed nodes still archive is
// undone.
func (d *disaster) destroy() {
	d.Await("save a first backup", d.checkBase)
	lost, kept := time.Now(), d.bucket+".kept"
	d.Note("all hosts are destroyed")
	d.Check(os.CopyFS(kept, os.DirFS(d.bucket)))
	kill(d.named...)
	d.publish()
	d.dying.Wait()
	d.writing.Wait()
	d.Check(errors.Join(os.RemoveAll(d.bucket), os.Rename(kept, d.bucket)))
	if d.Plan.Seed%2 == 1 { // as if no named machine had had time for a backup
		for _, path := range must(filepath.Glob(d.bucket + "/machines/*/*.snap*")) {
			d.Check(os.Remove(path))
		}
	}
	d.acked = slices.DeleteFunc(d.acked, func(a ack) bool { return lost.Sub(a.at) <= promisedLag })
	for i := range d.acked {
		d.acked[i].history = 0
	}
}

// checkBase returns an error while a history of the default machine has an archived log, but no
// backup yet. A restore then refuses, and does not leave the writes in that log out.
func (d *disaster) checkBase() error {
	synctest.Wait()
	history, err := archive.LaterHistory(d.t.Context(), archive.Dir(d.bucket), 0)
	if history != 0 {
		return fmt.Errorf("%s has no backup of history %v", d.bucket, history)
	}
	return err
}

// wordsOf reads a machine through a host, with a token.
func (d *disaster) wordsOf(machine string, h *Host, token string) ([]string, error) {
	c := must(client.New(client.Config{
		Endpoints: []string{h.API}, Machine: machine, Dial: d.Dial, Timeout: Patience,
		Credentials: &core.Credentials{Token: token},
	}))
	defer c.Close()
	query := client.Request{Kind: core.RequestQuery, Data: must(scripting.EncodeCall("words"))}
	reply, err := c.Do(d.t.Context(), query)
	if err != nil {
		return nil, fmt.Errorf("read machine %s at %v: %w", machine, h.IP, err)
	}
	return strings.Fields(must(scripting.DecodeValue(reply.Value)).(string)), nil
}

// checkRestored checks a cluster without faults, which no operator has touched since the restore.
func (d *disaster) checkRestored() {
	d.Await("join", func() error {
		for _, h := range d.named {
			if h.isWaiting() {
				return fmt.Errorf("%v waits: %+v", h.IP, h.Status().Discovery)
			}
		}
		return nil
	})
	acked := d.acks()
	for i, machine := range d.machines {
		words, err := d.wordsOf(machine, d.named[i%len(d.named)], d.appToken)
		d.Check(err)
		for _, a := range acked {
			if a.machine == machine && !slices.Contains(words, a.word) {
				d.t.Fatalf("machine %s lacks the write that it has acknowledged at %v", machine,
					a.at.Sub(d.start))
			}
		}
	}
	if _, err := d.wordsOf("a", d.named[0], ""); !core.IsDenied(err) {
		d.t.Errorf("without a token: got %v, want a refusal", err)
	}
	d.Await("cluster why", func() error {
		_, err := d.operate(d.named, append([]string{"cluster", "why"}, d.login...)...)
		if err != nil {
			d.work(time.Second)
		}
		return err
	})
	d.Note("%d acknowledged writes are there, and cluster why finds no error", len(acked))
}
