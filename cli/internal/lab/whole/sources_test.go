package whole

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/restore"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/client"
)

var replaySeeds = flag.Uint64("whole.replays", 3, "the number of seeds that verify honest replays")

// archiving returns a change of the configuration that archives the log, and its URL.
func archiving(t *testing.T, every time.Duration) (_ func(*server.Config), url string) {
	dir := TempDir(t) + "/backups"
	return func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: every, LogLag: 2 * time.Second}
	}, "file://" + dir
}

// find returns the first group of a pattern in the output of run.
func (o operator) find(line, pattern string) string {
	o.t.Helper()
	got := o.run("123", line)
	found := regexp.MustCompile(pattern).FindStringSubmatch(got)
	if found == nil {
		o.t.Fatalf("%s: got %s\nwant %s", line, got, pattern)
	}
	return found[1]
}

// follow runs the command that the output of a line advises for the archived log.
func (o operator) follow(line, want string) {
	o.t.Helper()
	o.says("", o.find(line, `further back: tidelock ([^"\n]*)`), want)
}

func TestMistakeIsFoundAndUndoneInTheArchive(t *testing.T) {
	adjust, url := archiving(t, time.Minute)
	withFleet(t, 3, adjust, func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		f.CreateMachine("shop", teller, 3)
		f.Pass(11 * time.Second) // a round of the machines' backups
		for _, on := range []string{" --on-machine shop", ""} {
			o.run("123", "call keep k right"+on)
			wrong := o.find("call keep k wrong"+on, `index=(\d+)`)
			for i := range 3 { // each has a later backup
				o.run("123", fmt.Sprint("call keep other ", i, on))
				f.Pass(time.Minute)
			}
			o.says("123", "log purge --confirm"+on, "OK")
			o.run("123", "call keep other new"+on) // which the archive lacks

			o.follow("log blame k"+on, "keep k wrong")
			o.follow("log show --from "+wrong+on, "keep other 2")
			o.follow("log show --since 1h"+on, "keep k wrong")
			o.follow("log explain "+wrong+on, `"right" -> "wrong"`)
			o.follow("log explain --collection kv --key k"+on, `"right" -> "wrong"`)
			o.follow("log undo "+wrong+" --command keep"+on, "Nothing was changed")
			o.says("123", "query get k --before "+wrong+on, "further back: --from "+url)
			o.says("", "log replay "+url+" --to "+wrong+" --query get k"+on, "wrong")
			o.says("123", "log undo "+url+" "+wrong+" --confirm"+on, "OK restored=1")
			o.says("123", "query get k"+on, "right")
		}
		o.says("123", "log undo "+url+"/machines/shop 5", "has the log of machine shop, not of default")
	})
}

func TestUndoRefusesAnArchiveThatDoesNotLeadToThePresent(t *testing.T) {
	adjust, url := archiving(t, time.Hour)
	dir := strings.TrimPrefix(url, "file://")
	withFleet(t, 3, adjust, func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		f.put("k", "right")
		wrong := o.find("call keep k wrong", `index=(\d+)`)
		f.Pass(3 * time.Second)
		f.Check(os.CopyFS(dir+".old", os.DirFS(dir)))
		f.put("k", "later")
		o.says("123", "log purge --confirm", "OK")
		line := "log undo " + url + ".old " + wrong + " --confirm"
		o.says("123", line, "the log has a gap")
		export := "export kv kv-before-" + wrong + ".jsonl --before " + wrong + " --from "
		o.says("123", line, export+url+".old")
		o.says("123", "log undo "+url+" "+wrong+" --confirm", "1 row changed since")

		f.loseDisks([]core.NodeID{1, 2, 3}, url, "OK")
		for _, from := range []string{url, url + ".old"} {
			o.says("123", "log undo "+from+" "+wrong+" --confirm", "was restored or recovered after entry")
			o.says("123", "log undo "+from+" "+wrong, export+from)
		}
		to := o.find("log blame "+url+" k", `log blame --to (\d+) searches before that`)
		o.says("", "log blame "+url+" k --to "+to, "put k later")
		o.says("123", "get k", "later")
	})
	Run(t, Options{Nodes: 3, Script: teller, Seed: 7}, func(_ *testing.T, c *Cluster) {
		c.Pass(6 * time.Second)
		operator{c}.says("123", "log undo "+url+".old 3", "has the log of another cluster")
	})
}

// falsifier is a client that changes a text in the entries that it reads.
type falsifier struct{ connect.Client }

func (f falsifier) Do(ctx context.Context, r client.Request) (client.Reply, error) {
	reply, err := f.Client.Do(ctx, r)
	var page core.LogPage
	if r.Kind == core.RequestLog && err == nil && json.Unmarshal(reply.Value, &page) == nil {
		for i, e := range page.Entries {
			page.Entries[i].Data = bytes.ReplaceAll(e.Data, []byte("honest"), []byte("forged"))
		}
		reply.Value, err = json.Marshal(page)
	}
	return reply, err
}

const differs = "but the cluster had"

func TestReplayThatDiffersWritesNothing(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		f.put("k", "honest")
		wrong := o.find("call keep k wrong", `index=(\d+)`)
		f.Check(os.WriteFile(f.Dir+"/next.lua", []byte(teller+"\n-- next"), 0o600))
		last := f.Host(1).Group().LastIndex
		for line, want := range map[string]string{
			"log undo " + wrong + " --confirm":         differs,
			"log undo " + wrong:                        differs,
			"script push DIR/next.lua --replay 1h":     differs,
			"machine restore then --before " + wrong:   differs,
			"export kv DIR/kv.jsonl --before " + wrong: differs,
			"export kv --before " + wrong:              differs,
			"query get k --at latest":                  "warning: the replay has the digest",
			"query get k --applied --before " + wrong:  "forged", // which reads no further
		} {
			isDirectory := strings.HasPrefix(line, "machine") // its first client must be the real one
			falsify := func(c connect.Client) connect.Client {
				if isDirectory {
					isDirectory = false
					return c
				}
				return falsifier{c}
			}
			got := o.runWith(new(strings.Builder), "123", line, falsify)
			if !strings.Contains(got, want) || want == differs && strings.Contains(got, "forged") {
				t.Errorf("%s: got %s\nwant %s", line, got, want)
			}
		}
		if _, err := os.Stat(f.Dir + "/kv.jsonl"); err == nil || f.Host(1).Group().LastIndex != last {
			t.Error("a file or an entry was written")
		}
	})
}

func TestDirectoryIsComparedWithTheDigestOfItsNode(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		f.CreateMachine("shop", teller, 1)
		f.put("k", "v")
		must(f.CallOn(1, "shop", "put", "k", "v"))
		f.Host(1).Stop()
		dir := f.Host(1).Dir()
		honest := must(nodedir.ReadDigests(vfs.OS(), dir))
		forged := append([]nodedir.Digest{}, honest...)
		for i := range forged {
			forged[i].Sum++
		}
		for i, c := range []struct {
			digests []nodedir.Digest
			want    string // empty: no word of a digest that is missing or differs
			restore string // likewise, without a flag that accepts unverified entries
		}{{honest, "", ""}, {nil, "is unchecked from", "add --unverified"}, {forged, differs, differs}} {
			f.Check(nodedir.WriteDigests(vfs.OS(), dir, c.digests))
			file, data := fmt.Sprint(f.Dir, "/saved", i), fmt.Sprint(f.Dir, "/restored", i)
			var restored strings.Builder
			s := program.Streams{Out: &restored, Err: &restored}
			code := program.Run(t.Context(), s, restore.New(s), []string{"restore", dir, "--at", "latest",
				"--cluster", "second", "--id", "1", "--data", data})
			saved := o.run("", "log replay "+dir+" --on-machine shop --to-end --save "+file)
			for got, want := range map[string]string{restored.String(): c.restore, saved: c.want} {
				if !strings.Contains(got, want) || want == "" && strings.Contains(got, "is unchecked") {
					t.Errorf("got %s\nwant %q", got, want)
				}
			}
			_, noFile := os.Stat(file)
			_, noData := os.Stat(data + "/" + nodedir.IdentityName)
			if fails := c.want != ""; (noFile != nil) != (c.want == differs) ||
				(noData != nil) != fails || (code != exit.OK) != fails {
				t.Errorf("%q: got code %d, %v, %v", c.want, code, noFile, noData)
			}
		}
		o.says("", "log replay "+dir+" --to-end --query get k", "v")
	})
}

// TestHonestReplaysRaiseNoAlarm replays while clients write, the leader changes, and replicas lag.
func TestHonestReplaysRaiseNoAlarm(t *testing.T) {
	for seed := uint64(1); seed <= *replaySeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			adjust, url := archiving(t, time.Hour)
			snapshotEntries := 20 + r.IntN(200)
			Run(t, Options{
				Nodes: 3, Script: teller, Seed: seed,
				Latency:    time.Duration(1+r.IntN(5)) * time.Millisecond,
				ApplyDelay: time.Duration(r.IntN(20)) * time.Millisecond,
				Adjust: func(c *server.Config) {
					adjust(c)
					c.SnapshotEntries = snapshotEntries
				},
			}, func(_ *testing.T, c *Cluster) { replayBesideWrites(operator{c}, r, url) })
		})
	}
}

func replayBesideWrites(o operator, r *rand.Rand, url string) {
	o.Pass(5 * time.Second)
	machine := []string{core.DefaultMachine, "shop"}[r.IntN(2)]
	o.CreateMachine("shop", teller, 3)
	o.Pass(11 * time.Second) // a round of the machines' backups
	on := " --on-machine " + machine
	o.run("123", "call keep k right"+on)
	wrong := o.find("call keep k wrong"+on, `index=(\d+)`)
	o.Check(os.WriteFile(o.Dir+"/next.lua", []byte(teller+"\n-- next"), 0o600))
	fleetOf(o.Cluster).delay(core.NodeID(1+r.IntN(3)), time.Duration(r.IntN(60))*time.Millisecond)
	defer keepBusy(o.Cluster, machine, r)()
	for _, c := range []struct{ line, want string }{
		{"export kv --before " + wrong + on, `"right"`},
		{"export kv --at latest" + on, `"wrong"`},
		{"script push DIR/next.lua --replay 1h" + on, " 0 differ"},
		{"log undo " + wrong + on, "Nothing was changed"},
		{"machine restore then --at latest --of " + machine, "has the cluster's digest at entry"},
		{"log undo " + url + " " + wrong + " --confirm" + on, "OK restored=1"},
	} {
		o.Pass(time.Duration(r.IntN(500)) * time.Millisecond)
		got := o.run("123", c.line+" --timeout 30s")
		if !strings.Contains(got, c.want) || strings.Contains(got, differs) ||
			strings.Contains(got, "is unchecked from") {
			o.t.Errorf("%s: got %s\nwant %s", c.line, got, c.want)
		}
	}
}

// keepBusy writes through every node, and moves the lead of a machine around, until stop is called.
func keepBusy(c *Cluster, machine string, r *rand.Rand) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	repeat := func(most time.Duration, do func(*rand.Rand)) {
		own := rand.New(rand.NewPCG(r.Uint64(), 0))
		all.Go(func() { // ended by stop
			for ctx.Err() == nil {
				<-time.After(time.Duration(1 + own.Int64N(int64(most)))) // of virtual time
				do(own)
			}
		})
	}
	for _, id := range c.Running() {
		n := must(c.Host(id).Machine(ctx, machine))
		repeat(20*time.Millisecond, func(r *rand.Rand) {
			_, _ = n.Call(ctx, "put", fmt.Sprint(r.IntN(50)), r.IntN(1000))
		})
		repeat(2*time.Second, func(*rand.Rand) {
			to := must(json.Marshal(core.Transfer{To: id}))
			_, _ = n.Do(ctx, core.Request{Kind: core.RequestTransfer, Data: to})
		})
	}
	return func() { cancel(); all.Wait() }
}
