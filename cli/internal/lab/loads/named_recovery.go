package loads

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// confirmation matches the flags that confirm the plan for a recovery.
var confirmation = regexp.MustCompile(`--destroyed \S+ --confirm \S+`)

// recover destroys two of the three replicas, and recovers the machine from the third. That may be
// cut off before, so that it is behind, or has entries that were never committed.
func (l *namedLoad) recover(w *whole.World) bool {
	old := l.group(w)
	survivor, lost := chooseSurvivor(w, old)
	if survivor == 0 {
		return false
	}
	w.Unsettle(fmt.Sprint("recover ", old.Name, " from node ", survivor))
	if w.Rand.IntN(2) == 0 {
		faults.Cut(w, "cut off the survivor", []core.NodeID{survivor}, lost)
		w.Pass(w.Between(0, 4*time.Second))
	}
	faults.End(w, "destroy", rules.Killed, lost...)
	for _, id := range lost {
		w.Host(id).LoseDisk()
	}
	words := []string{"cluster", "recover", "--on-machine", old.Name}
	plan := func() ([]string, error) {
		text, err := w.Operate(whole.Patience, append(words, "--plan")...)
		return strings.Fields(confirmation.FindString(text)), err
	}
	w.Await("plan the recovery", func() error {
		_, err := plan()
		return err
	})
	awaitRequests(w)
	w.Check(l.clients.Recovering(*w.Node(survivor)))
	l.clients.Alone()
	w.Await("recover", func() error {
		d, err := w.List()
		if err != nil {
			return err
		}
		if g := d.Find(old.Name, directory.Ready); g != nil && g.ID != old.ID {
			return nil
		}
		flags, err := plan()
		if err == nil {
			_, err = w.Operate(whole.Patience, append(words, flags...)...)
		}
		return errors.Join(errors.New("the machine was not replaced"), err)
	})
	w.AfterHeal(func() { l.adopt(w) })
	return true
}

// chooseSurvivor returns one of three replicas, and the two others, without whose nodes all other
// machines keep a majority. It returns zero if there is no such choice.
func chooseSurvivor(w *whole.World, g *directory.Group) (survivor core.NodeID, lost []core.NodeID) {
	others := [][]core.NodeID{slices.DeleteFunc(w.IDs(), func(id core.NodeID) bool {
		m, err := w.Member(id)
		return err != nil || m.Role != "voter"
	})}
	for _, other := range w.Rest().Groups {
		if other.ID != g.ID {
			others = append(others, other.Replicas)
		}
	}
	without := func(ids []core.NodeID, gone ...core.NodeID) []core.NodeID {
		isGone := func(id core.NodeID) bool { return slices.Contains(gone, id) }
		return slices.DeleteFunc(slices.Clone(ids), isGone)
	}
	losesMajority := func(ids []core.NodeID) bool { return 2*len(without(ids, lost...)) <= len(ids) }
	for _, id := range w.Shuffled() {
		lost = without(g.Replicas, id)
		if len(g.Replicas) == 3 && len(lost) == 2 && !slices.ContainsFunc(others, losesMajority) {
			return id, lost
		}
	}
	return 0, nil
}
