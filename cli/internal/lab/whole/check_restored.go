package whole

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// tidyTime is how long a node at rest has to remove the files that it no longer needs. A snapshot
// whose leader has died waits 300 ticks for its verdict, and some parts have ticks of 50 ms.
const tidyTime = 20 * time.Second

func (w *World) restoredJudge() *rules.Judge {
	return w.Judge("restored", "After the cure, the cluster is as before: it has the same numbers "+
		"of replicas, no file is left over, and each finding has its cause in a part of the seed.")
}

// CheckRestored waits for rest, and checks the replicas and the files. A round with work that
// outlasts Heal ends with it.
func (w *World) CheckRestored() {
	j, d := w.restoredJudge(), w.Rest()
	for name, want := range w.Replicas {
		var got []core.NodeID
		if g := d.Find(name, directory.Ready); g != nil {
			got = g.Replicas
		}
		j.Holds("replicas", len(got) == want, "machine %s is on %v, want %d replicas", name, got, want)
	}
	left := w.leftovers(d)
	for end := time.Now().Add(tidyTime); len(left) > 0 && time.Now().Before(end); {
		w.Pass(500 * time.Millisecond)
		still := w.leftovers(d)
		left = slices.DeleteFunc(left, func(file string) bool { return !slices.Contains(still, file) })
	}
	j.Holds("files", len(left) == 0, "files are left over: %s", strings.Join(left, "; "))
}

// uploadFile matches what a node keeps of a restore or a recovery for five minutes, which is longer
// than a seed. The first snapshot of a group stays as long as the file GROUP.seed.
var uploadFile = regexp.MustCompile(`^uploads/\w+\.(upload|seed)$`)

// groupFile matches a snapshot, or a piece of the retained log.
var groupFile = regexp.MustCompile(
	`^(?:snapshots/snapshot-|retained/)([0-9a-f]{16})-.*\.(snap|log)$`)

// leftovers describes the files that no replica needs. A replica needs its newest snapshot,
// and may have a retained log.
func (w *World) leftovers(d *directory.Directory) (left []string) {
	w.Pass(0)
	for _, id := range w.IDs() {
		newest := map[core.GroupID]string{}
		add := func(file, what string) {
			left = append(left, fmt.Sprintf("node %d has %s %s", id, what, file))
		}
		visit := func(file string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() || isLasting(file) || uploadFile.MatchString(file) {
				return err
			}
			found := groupFile.FindStringSubmatch(file)
			if found == nil {
				add(file, "the file")
				return nil
			}
			number, err := strconv.ParseUint(found[1], 16, 64)
			group := core.GroupID(number)
			g := d.Group(group)
			_, unmarked := os.Stat(fmt.Sprintf("%s/uploads/%d.seed", w.Host(id).Dir(), number))
			if g == nil && unmarked == nil {
				return err
			}
			if group != core.DefaultGroup && (g == nil || !slices.Contains(g.Replicas, id)) {
				add(file, "no replica for")
			} else if found[2] == "log" || IsRetained(w.Host(id).Dir(), file) {
				return err
			} else if older := newest[group]; older != "" { // names ascend with the index
				add(older, "a newer snapshot than")
			}
			newest[group] = file
			return err
		}
		w.Check(fs.WalkDir(os.DirFS(w.Host(id).Dir()), ".", visit))
	}
	return left
}

// checkFindings asks why after the last cure.
func (w *World) checkFindings() {
	r, out := w.why()
	j := w.restoredJudge()
	j.Holds("reports", r.Headline != "", "cluster why says %q", out)
	for _, f := range r.Findings {
		j.Holds("findings", w.Explains(f), "cluster why says %s: %s %q",
			f.Cause, f.Text, f.Evidence)
	}
}

// why returns the report of cluster why, and its text. After an error the report has no headline.
func (w *World) why() (r diagnose.Report, text string) {
	text, _ = w.Operate(commandTime, "cluster", "why", "--output", "json") // findings are an error
	if json.NewDecoder(strings.NewReader(text)).Decode(&r) != nil {
		return diagnose.Report{}, text
	}
	return r, text
}
