package whole

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// writeOtherTeller writes DIR/next.lua, in which every call of keep differs.
func writeOtherTeller(f *fleet) {
	next := strings.Replace(teller, "kv:set(k, v) end", "kv:set(k, 0) end", 1)
	f.Check(os.WriteFile(f.Dir+"/next.lua", []byte(next), 0o600))
}

func TestBackupAheadOfTheArchivedLogIsNoGap(t *testing.T) {
	adjust, url := archiving(t, time.Minute)
	dir := strings.TrimPrefix(url, "file://")
	withFleet(t, 3, adjust, func(t *testing.T, f *fleet) {
		o, behind := operator{f.Cluster}, url+".behind"
		writeOtherTeller(f)
		f.Pass(11 * time.Second)
		wrong := o.find("call keep k wrong", `index=(\d+)`)
		f.Pass(3 * time.Second)
		f.Check(os.CopyFS(dir+".behind", os.DirFS(dir)))
		for range 2 { // the copy gets a later backup, and no later log
			f.put("other", "later")
			f.Pass(70 * time.Second)
			for _, file := range must(os.ReadDir(dir)) {
				if name := "/" + file.Name(); !file.IsDir() {
					f.Check(os.WriteFile(dir+".behind"+name, must(os.ReadFile(dir+name)), 0o600))
				}
			}
			for line, want := range map[string]string{
				"script push DIR/next.lua URL --replay 1h": "ran again; 1 differs",
				"log blame URL k":                          "keep k wrong",
				"log blame URL other":                      "has not reached the newest backup",
				"log explain URL --collection kv --key k":  `"wrong"`,
				"log show URL --since 1h":                  "keep k wrong",
				"log replay URL --query get other":         "later",
				"export kv --at latest --from URL":         "later",
			} {
				got := o.run("", strings.Replace(line, "URL", behind, 1))
				if !strings.Contains(got, want) || strings.Contains(got, "gap") {
					t.Errorf("%s: got %s\nwant %s", line, got, want)
				}
			}
			o.says("123", "log undo "+behind+" "+wrong, "Nothing was changed")
		}
	})
}

func TestGapInTheArchivedLogIsNamed(t *testing.T) {
	adjust, url := archiving(t, time.Minute)
	pieces := strings.TrimPrefix(url, "file://") + "/log/*/*"
	withFleet(t, 3, adjust, func(_ *testing.T, f *fleet) {
		o := operator{f.Cluster}
		writeOtherTeller(f)
		f.Pass(11 * time.Second)
		lost := o.find("call keep k wrong", `index=(\d+)`)
		f.Pass(3 * time.Second)
		files := must(filepath.Glob(pieces))
		f.put("k", "later")
		f.Pass(70 * time.Second)
		o.says("123", "log purge --confirm", "OK")
		f.Check(os.Remove(files[len(files)-1]))
		const gap = "the log has a gap from entry "
		o.says("123", "log undo "+url+" "+lost, gap)
		o.says("", "log explain "+url+" "+lost, gap)
		o.says("", "script push DIR/next.lua "+url+" --replay 1h", gap)
	})
}

func TestUndoSaysThatTheMachineWasRestoredInBetween(t *testing.T) {
	adjust, url := archiving(t, time.Minute)
	withFleet(t, 3, adjust, func(_ *testing.T, f *fleet) {
		const on, restored = " --on-machine m", "was restored or recovered after entry"
		o := operator{f.Cluster}
		f.CreateMachine("m", teller, 3)
		f.Pass(11 * time.Second)
		wrong := o.find("call keep k wrong"+on, `index=(\d+)`)
		f.Pass(3 * time.Second)
		o.says("123", "machine drop m --confirm m", "OK")
		o.says("123", "machine restore m "+url+" --of m --before "+wrong, "OK")
		f.Pass(70 * time.Second)
		o.says("", "log explain "+url+" "+wrong+on, `"wrong"`)
		o.says("123", "log undo "+url+" "+wrong+" --confirm"+on, restored)
		o.says("123", "log undo "+wrong+" --confirm"+on, restored)
	})
}

// interrupter is a client that calls a function before each read of entries or of a snapshot.
type interrupter struct {
	connect.Client
	before func()
}

func (c interrupter) Do(ctx context.Context, r client.Request) (client.Reply, error) {
	if r.Kind == core.RequestLog {
		if asked := must(core.DecodeLogRequest(r.Data)); asked.From > 0 || asked.Snapshot != nil {
			c.before()
		}
	}
	return c.Client.Do(ctx, r)
}

// TestHistoryIsRemovedWhileItIsRead purges the log before each read of each command in turn.
func TestHistoryIsRemovedWhileItIsRead(t *testing.T) {
	archives, _ := archiving(t, time.Hour)
	adjust := func(c *server.Config) {
		archives(c)
		c.SnapshotEntries = 10
	}
	raw := regexp.MustCompile(`compacted|no such snapshot|another copy|INDEX(?s:.*)INDEX`)
	withFleet(t, 3, adjust, func(t *testing.T, f *fleet) {
		o := operator{f.Cluster}
		writeOtherTeller(f)
		for _, c := range []struct{ line, want string }{
			{"log blame k", "keep k wrong|in the snapshot"},
			{"log show", "^INDEX"},
			{"log explain N", `"wrong"|further back`},
			{"log undo N", "Nothing was changed|further back"},
			{"export kv --before N", `"right"|further back`},
			{"script push DIR/next.lua --replay 1h", "ran again"},
		} {
			for n, reads := 1, 1; reads >= n-1; n++ {
				o.says("123", "log purge --confirm", "OK")
				f.put("k", "right")
				line := strings.Replace(c.line, "N", o.find("call keep k wrong", `index=(\d+)`), 1)
				for i := range 25 {
					f.put("other", fmt.Sprint(i))
				}
				reads = 0
				got := o.runWith(new(strings.Builder), "123", line, func(c connect.Client) connect.Client {
					return interrupter{c, func() {
						if reads++; reads == n {
							f.put("other", "last")
							o.says("123", "log purge --confirm", "OK")
						}
					}}
				})
				if !regexp.MustCompile(c.want).MatchString(got) || raw.MatchString(got) {
					t.Errorf("%s, read %d: got %s\nwant %s", line, n, got, c.want)
				}
			}
		}
	})
}
