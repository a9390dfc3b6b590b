package whole

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestWhyAndMetricsCoverMachines(t *testing.T) {
	withOperator(t, "", func(o operator) {
		o.CreateMachine("all", adder, 3)
		only := o.Host(o.CreateMachine("one", adder, 1).Leader)
		other := o.Host(only.ID%3 + 1)
		ids := fmt.Sprint(other.ID)
		_, err := o.CallOn(other.ID, "one", "add", 1)
		o.Check(err)
		o.StartGateway(1, 2, 3)
		o.Pass(time.Second)
		o.says(ids, "cluster why", "2 more machines, the weakest tolerates 0 failures\nnothing is wrong")
		o.says(ids, "cluster why --on-machine one", "does not act on one machine")
		o.says(ids, "cluster health --on-machine one", fmt.Sprint("OK committed leader=", only.ID))
		o.answers(only.API+"/metrics", "", `tidelock_machine_script_commands_total{machine="one"} 1`)
		o.answers(other.API+"/metrics", "", `machine_requests_total{kind="command",machine="one"} 1`)

		o.each((*Host).Kill, only.ID)
		o.says(ids, "cluster why", "down or unreachable; that weakens 2 machines (all, one)")
		o.says(ids, "cluster status", "machine one cannot commit")
		o.says(ids, "cluster health --on-machine one", "nothing was committed")
		for _, address := range []string{other.API, GatewayAddr} {
			o.answers(address+"/v1/cluster/why", "", `"cause":"machine_no_quorum"`)
		}

		o.Check(o.Ask(other.ID, directory.Request{Verb: directory.Drop, Name: "one"}, nil))
		o.Pass(35 * time.Second)
		o.says(ids, "cluster why", "drop_stuck: old replicas of machine one are not deleted")
		o.each((*Host).Start, only.ID)
		o.Settle()
		o.says(ids, "cluster why", "1 more machine, the weakest tolerates 1 failure\nnothing is wrong")
	})
}

func TestAdviceForAMachineWhoseOnlyNodeIsRemoved(t *testing.T) {
	withOperator(t, "", func(o operator) {
		only := o.CreateMachine("one", adder, 1).Leader
		others := strings.Replace("123", fmt.Sprint(only), "", 1)
		o.each((*Host).Kill, only)
		o.Pass(5 * time.Second)
		o.says(others, fmt.Sprint("cluster remove ", only), "--force gives up the replica")
		o.says(others, fmt.Sprint("cluster remove --force ", only), "drop it, and restore a backup")
		o.Pass(time.Second)
		o.says(others, "cluster why", fmt.Sprintf("node %d was removed from the cluster", only))
		o.says(others, "machine drop one --confirm one", "OK")
		o.says("123", "cluster status", "  not a member; ")
	})
}

func TestReplicaThatWasMovedAwayIsDeletedWithoutAnAlarm(t *testing.T) {
	file := must(os.Create(filepath.Join(t.TempDir(), "log")))
	defer file.Close()
	options := Options{Nodes: 4, Log: slog.NewTextHandler(file, nil)}
	withHosting(t, options, func(t *testing.T, h hosting) {
		o := operator(h)
		old := o.Host(o.CreateMachine("a", adder, 3).Replicas[1])
		o.each((*Host).Stop, old.ID)
		old.LoseDisk()
		o.each((*Host).Start, old.ID)
		h.steer(directory.Drain, old.ID)
		o.each((*Host).Stop, old.ID)
		o.Check(os.RemoveAll(old.Dir()))
		old.disks--
		o.each((*Host).Start, old.ID)
		o.Pass(10 * time.Second)
		o.says("1234", "cluster why", "nothing is wrong")
		if got := h.holdings(); strings.Contains(got, fmt.Sprint(old.ID, ":a")) {
			t.Errorf("got the replicas %s, want none on node %d", got, old.ID)
		}
	})
	log := string(must(os.ReadFile(file.Name())))
	for pattern, want := range map[string]bool{
		`became leader.* machine=a\n`: true, `replica deleted.* machine=a\b`: true,
		`nothing can be written`: false,
	} {
		if regexp.MustCompile(pattern).MatchString(log) != want {
			t.Errorf("want a match of %s to be %v in\n%s", pattern, want, log)
		}
	}
}

func TestShrinkMovesReplicasWithoutForce(t *testing.T) {
	withOperator(t, "", func(o operator) {
		o.CreateMachine("all", adder, 3)
		o.CreateMachine("one", adder, 1)
		o.Pass(2 * time.Second)
		o.says("123", "cluster remove 3", "--force accepts the risk")
		o.says("123", "cluster demote 3 --force", "2 voters, tolerates 0 failures")
		o.says("123", "cluster remove 3", "give up the other copies")
		o.says("123", "machine set all --replicas 1", "OK")
		o.Pass(2 * time.Second)
		o.says("3", "cluster remove 3", "2 voters, tolerates 0 failures")
		o.Pass(2 * time.Second)
		o.says("12", "cluster remove 2", "1 voter, tolerates 0 failures")
		o.Pass(2 * time.Second)
		o.says("1", "cluster health --on-machine all", "OK committed leader=1")
		o.says("1", "cluster health --on-machine one", "OK committed leader=1")
	})
}
