package whole

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// withPay runs three nodes with the machine pay on all, and another leader than that of default.
func withPay(t *testing.T, test func(o operator, ofPay, ofDefault, third core.NodeID)) {
	withHosting(t, Options{Nodes: 3}, func(_ *testing.T, h hosting) {
		o := operator(h)
		ofPay := o.CreateMachine("pay", adder, 3).Leader
		o.Settle()
		ofDefault := ofPay%3 + 1
		o.says("123", fmt.Sprint("cluster transfer ", ofDefault), "OK")
		o.Pass(3 * time.Second)
		o.says("123", "machine list", fmt.Sprint("pay      ready  ", ofPay))
		test(o, ofPay, ofDefault, ofDefault%3+1)
	})
}

func TestToleranceOfAMachineCountsCutLinks(t *testing.T) {
	withPay(t, func(o operator, _, ofDefault, third core.NodeID) {
		o.sever(ofDefault, third) // the followers of pay
		o.Pass(6 * time.Second)
		for _, line := range []string{"cluster why", "cluster status"} {
			o.says("123", line, "1 more machine, the weakest tolerates 0 failures\n")
		}
	})
}

func TestCutBetweenLeadersHidesNoMachine(t *testing.T) {
	withPay(t, func(o operator, ofPay, ofDefault, _ core.NodeID) {
		o.StartGateway(1, 2, 3)
		o.sever(ofPay, ofDefault)
		o.Pass(8 * time.Second)
		const machines = "; 1 more machine, the weakest tolerates 0 failures"
		o.says("123", "cluster why", "3 voters, 2 answer the leader, tolerates 0 failures"+machines)
		o.says("123", "cluster why", "the network between them is cut; that weakens machine pay\n")
		o.says("123", "machine list", fmt.Sprint("pay      ready  ", ofPay))
		o.says("123", "machine list", fmt.Sprintf("\nnode %d runs, but ", ofPay))
		for _, address := range []string{o.Host(1).API, o.Host(2).API, o.Host(3).API, GatewayAddr} {
			o.answers(address+"/v1/cluster/why", "", machines)
			o.answers(address+"/v1/machines?@read=stale", "",
				fmt.Sprintf(`"name":"pay","state":"ready","replicas":[1,2,3],"leader":%d`, ofPay))
		}
	})
}

func TestMachineOnANodeThatOnlyClientsReach(t *testing.T) {
	withHosting(t, Options{Nodes: 3}, func(_ *testing.T, h hosting) {
		o := operator(h)
		only := o.CreateMachine("one", adder, 1).Leader
		others := strings.Replace("123", fmt.Sprint(only), "", 1)
		o.sever(only, only%3+1, (only+1)%3+1)
		o.Pass(10 * time.Second)
		o.says("123", "cluster why", "1 more machine, the weakest tolerates 0 failures\n")
		o.says("123", "machine list", fmt.Sprint("one      ready  ", only))
		o.says(fmt.Sprint(only), "machine list", fmt.Sprint("one      ready  ", only))
		o.says("123", "machine describe one", fmt.Sprintf("\nnode %d runs, but ", only))

		o.each((*Host).Kill, only)
		o.says(others, "machine list", "one      leaderless")
		o.says(others, "machine list", fmt.Sprintf("\nnode %d is down\n", only))
	})
}

func TestMachineInTheMinorityOfASplit(t *testing.T) {
	withHosting(t, Options{Nodes: 5}, func(_ *testing.T, h hosting) {
		o := operator(h)
		g := o.CreateMachine("pay", adder, 3)
		o.Settle()
		others := slices.DeleteFunc(slices.Clone(g.Replicas), func(id core.NodeID) bool {
			return id == g.Leader
		})
		majority := append(h.outside(g), others[1])
		o.sever(g.Leader, majority...)
		o.sever(others[0], majority...)
		o.Pass(10 * time.Second)
		o.says("12345", "machine list", fmt.Sprint("pay      ready  ", g.Leader))
		o.says("12345", "cluster why", "5 voters, 3 answer the leader, tolerates 0 failures; 1 more "+
			"machine, the weakest tolerates 0 failures\n")
	})
}
