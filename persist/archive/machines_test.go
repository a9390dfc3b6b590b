package archive_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// replica is a node with the history of a machine.
type replica struct {
	node
	history core.HistoryID
}

func (r replica) Status() core.NodeStatus {
	s := r.node.Status()
	s.History = &core.History{ID: r.history}
	return s
}

func machine(g core.GroupID, name string, err error) archive.Machine {
	n := replica{node{id: 1, leader: 1, err: err}, core.HistoryID(g)}
	return archive.Machine{Node: n, Group: g, Name: name}
}

// startMachines makes hourly backups of the machines that lead has set, and keeps two of each.
func startMachines(
	t *testing.T, b archive.Bucket,
) (_ *archive.Scheduler, lead func(...archive.Machine)) {
	s := archive.NewScheduler(archive.Schedule{Bucket: b, Every: time.Hour, Keep: 2},
		slog.New(slog.DiscardHandler))
	var led atomic.Value
	led.Store([]archive.Machine(nil))
	go s.RunMachines(t.Context(), func() []archive.Machine { return led.Load().([]archive.Machine) })
	return s, func(list ...archive.Machine) { led.Store(list) }
}

func TestEachMachineAndHistoryKeepsItsOwnBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := archive.Dir(t.TempDir())
		s, lead := startMachines(t, dir)
		led := []archive.Machine{machine(2, "orders", nil), machine(3, "full", errors.New("no room"))}
		for g := range core.GroupID(5) {
			led = append(led, machine(10+g, fmt.Sprint("m", g), nil))
		}
		lead(led...)
		pass(150 * time.Minute)
		if got := s.StatusOf(3); got.Failures == 0 || !strings.Contains(got.Error, "no room") {
			t.Errorf("got %+v, want failures", got)
		}
		if got := s.StatusOf(2); got.Error != "" || !strings.HasSuffix(got.Destination, "/orders") {
			t.Errorf("got %+v, want the folder and no error", got)
		}
		lead(machine(4, "orders", nil)) // the name was dropped, and created again
		pass(2 * time.Hour)
		wantBackups(t, dir)
		wantBackups(t, dir.Folder("machines/m4"), "01:00 by 1", "02:00 by 1")
		wantBackups(t, dir.Folder("machines/orders"), "01:00 by 1", "02:00 by 1", "03:00 by 1",
			"04:00 by 1")
		if got := s.StatusOf(2); got != nil {
			t.Errorf("got %+v of a machine that the node does not hold", got)
		}
		if err := os.RemoveAll(string(dir)); err != nil {
			t.Fatal(err)
		}
		pass(time.Hour)
		if !strings.Contains(s.StatusOf(4).Error, "is gone; mount") {
			t.Errorf("got %+v without the directory", s.StatusOf(4))
		}
	})
}

func TestFollowerSavesAMachineOnlyIfTheLeaderDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := archive.Dir(t.TempDir())
		var holds [4]func(...archive.Machine)
		for id := core.NodeID(1); id <= 3; id++ {
			_, holds[id] = startMachines(t, dir)
			holds[id](archive.Machine{Node: replica{node{id: id, leader: 2}, 2}, Group: 2, Name: "a"})
		}
		pass(90 * time.Minute)
		wantBackups(t, dir.Folder("machines/a"), "00:00 by 2", "01:00 by 2")
		holds[2]()
		pass(time.Hour)
		wantBackups(t, dir.Folder("machines/a"), "01:00 by 2", "02:05 by 1")
		holds[1]()
		pass(time.Hour)
		wantBackups(t, dir.Folder("machines/a"), "02:05 by 1", "03:10 by 3")
	})
}

func TestBucketWithoutFoldersGetsPrefixes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		_, lead := startMachines(t, struct{ archive.Bucket }{archive.Dir(dir)})
		lead(machine(2, "orders", nil))
		pass(150 * time.Minute)
		wantBackups(t, archive.Dir(dir))
		files, err := os.ReadDir(dir)
		if err != nil || len(files) != 4 ||
			!strings.HasPrefix(files[0].Name(), "machines.orders.20000101T01") {
			t.Errorf("got %v, %v, want two backups with their sums", files, err)
		}
	})
}
