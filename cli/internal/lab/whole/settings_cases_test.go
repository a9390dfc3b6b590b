package whole

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
)

func TestHTTPSetsAMachineAtEveryAddress(t *testing.T) {
	withShop(t, func(t *testing.T, f *fleet, addresses []string) {
		for i, at := range addresses {
			post := func(path, body, want string) {
				t.Helper()
				response := must(f.web.Do(must(http.NewRequest("POST", "http://"+at+path,
					strings.NewReader(body)))))
				defer response.Body.Close()
				got := fmt.Sprint(response.StatusCode, " ", string(must(io.ReadAll(response.Body))))
				if !strings.Contains(got, want) {
					t.Errorf("%s%s %.80s: got %.500s, want %s", at, path, body, got, want)
				}
			}
			const set = "/v1/cluster/set-machine"
			long := fmt.Sprintf(`["%d%s"]`, i, strings.Repeat("k", 1000))
			post(set, `{"name":"shop","max_size":1024}`, `200 {"machine":"shop","max_size":1024`)
			post(shopPath+"/commands/add", long, `507 {"error":"machine-full","message":"machine shop `)
			f.wantAnswer("GET", at+"/v1/machines", `"max_size":1024`)
			post(set, `{"name":"shop","max_size":0,"replicas":5}`, "5 replicas need")
			post(shopPath+"/commands/add", long, "507 ")
			post(set, `{"name":"shop","max_size":0}`, "200 ")
			post(shopPath+"/commands/add", long, "200 ")
			post(set, `{"name":"shop","maxsize":1024}`, "400 ")
			post(set, `{"name":"none","replicas":1}`, "not_found")
			post("/v1/cluster/upgrade", "", `"left":[]`)
		}
	})
}

func TestUpgradeLeavesAMachineWithoutALeaderForLater(t *testing.T) {
	w := &world{faults: map[string]int{}}
	Run(t, Options{Nodes: 3, Seed: 1}, func(t *testing.T, c *Cluster) {
		w.Cluster = c
		for _, id := range c.Running() {
			w.truth.Nodes = append(w.truth.Nodes, rules.Node{ID: id, API: c.Host(id).API})
		}
		load := rules.StartSettings(rules.Config{Dial: c.Dial, Dir: c.Dir}, w.truth, 0)
		says := func(line, want string) {
			t.Helper()
			out, err := load.Operate(context.Background(), strings.Fields(line)...)
			if got := fmt.Sprint(out, err); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", line, got, want)
			}
		}
		w.beginAt(core.NewestFeatureLevel())
		c.CreateMachine("new", counter, 1)
		says("cluster snapshot save "+c.Dir+"/new.snap --on-machine new", "OK ")
		w.beginAt(core.LevelDirectory)
		says("machine restore copy "+c.Dir+"/new.snap", "needs feature level 4")
		c.CreateMachine("shop", counter, 3)
		says("machine create x --script kv --max-size 1MiB", "not_upgraded")
		says("machine set shop --replicas 1", "not_upgraded")
		c.Pass(5 * time.Second)

		// The cluster is raised by hand, and two replicas end before the machine can follow.
		_, err := c.Host(w.leader()).Do(context.Background(), core.Request{
			Kind: core.RequestChange, Data: []byte(`{"level":4}`),
		})
		c.check(err)
		leader := c.Directory().Find("shop", "ready").Leader
		c.Host(leader).Kill()
		c.Host(leader%3 + 1).Kill()
		c.Pass(time.Second)
		says("machine list", "machine shop is still at feature level 3")
		c.Host(leader).Start()
		c.Pass(rules.SettleTime)
		says("machine set shop --max-size 1MiB", "OK machine=shop max-size=1MiB")
		says("cluster upgrade", "nothing to do")
		says("machine restore copy "+c.Dir+"/new.snap --replicas 1", "OK machine=copy")
	})
}
