package whole

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
)

func TestOnePlanRecoversEveryMachineWithFixedIDs(t *testing.T) {
	Run(t, Options{Nodes: 3}, func(t *testing.T, c *Cluster) {
		hosts := []*Host{c.Host(1), c.Host(2), c.Host(3)}
		checkOnePlan(t, c, hosts, func(line string) (string, error) {
			config := rules.Config{Dial: c.Dial, Parsing: new(sync.Mutex)}
			words := append(strings.Fields(line), "--endpoints", strings.Join(apisOf(hosts), ","))
			return rules.NewOperator(config, rules.Truth{}).Operate(t.Context(), words...)
		})
	})
}

func TestOnePlanRecoversEveryMachineWithDiscoveryTLSAndUsers(t *testing.T) {
	Run(t, Options{}, func(t *testing.T, c *Cluster) {
		c.Site = (&World{Cluster: c}).newSite(Discovery{HasTLS: true})
		e := &estate{Site: c.Site, t: t}
		hosts := e.add(MinVoters)
		e.run(hosts...)
		wait, _ := e.Init(hosts[0], 0, Patience)
		e.Check(wait())
		var login []string
		do := func(line string) (string, error) {
			return e.operate(hosts, append(strings.Fields(line), login...)...)
		}
		must(do("user add root --role admin --no-password"))
		file := filepath.Join(e.Dir, "root.token")
		e.Check(os.WriteFile(file, []byte(must(do("token create root --expires 0"))), 0o600))
		login = []string{"--token-file", file}
		must(do("access enable"))
		checkOnePlan(t, c, hosts, do)
		if out, err := e.operate(hosts, "query", "get", "k"); err == nil {
			t.Errorf("without a token: got %s", out)
		}
	})
}

// checkOnePlan loses two of three hosts, and recovers three machines from the last one. do runs a
// command line.
func checkOnePlan(t *testing.T, c *Cluster, hosts []*Host, do func(string) (string, error)) {
	c.Pass(5 * time.Second)
	put := func(h *Host, name string) {
		must(must(h.Machine(t.Context(), name)).Call(t.Context(), "put", "k", "row-of-"+name))
	}
	machines := []string{core.DefaultMachine, "orders", "users"}
	for _, name := range machines {
		if name != core.DefaultMachine {
			must(do("machine create " + name + " --script kv"))
		}
		put(hosts[0], name)
	}
	c.Pass(5 * time.Second)
	survivor := hosts[2]
	id := survivor.Status().Node
	kill(hosts[0], survivor)
	command := "cluster recover " + survivor.Dir()
	if c.Site != nil {
		command = "cluster recover " + filepath.Join(survivor.Path(), fmt.Sprint("node", id))
	}
	c.Pass(5 * time.Second)
	if _, err := do(command + " --plan"); err == nil || !strings.Contains(err.Error(), "not_lost") {
		t.Errorf("while a lost node runs: got %v", err)
	}
	kill(hosts[1])
	must(do(command + " " + confirmingFlags.FindString(must(do(command+" --plan")))))
	survivor.Start()
	c.Pass(5 * time.Second)
	for _, name := range machines {
		if got := must(do("query get k --on-machine " + name)); !strings.Contains(got, "row-of-"+name) {
			t.Errorf("machine %s: got %s", name, got)
		}
		put(survivor, name)
	}
}
