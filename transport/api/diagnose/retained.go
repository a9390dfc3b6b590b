package diagnose

import (
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

var causeHistoryShort = declareCause(cause{
	name: "history_short", severity: Warning, subject: subjectBackups,
	page:  "docs/operate/undo.md#how-far-back",
	scope: ofMachine, mergeKey: byNodes,
	meaning: "Less than `--history` can be undone.",
})

// shortHistory detects a machine that no replica can replay for as long as --history says. A member
// that does not answer may have more, and has a finding of its own.
func shortHistory(v *View) []Finding {
	members := v.answeringMembers()
	if len(members) == 0 || len(v.silent()) > 0 {
		return nil
	}
	var best *core.RetainedLog
	for _, r := range members {
		switch own := r.Group.Retained; {
		case own == nil:
		case best == nil || own.Index < best.Index || own.Index == best.Index && own.LacksMS == 0:
			best = own
		}
	}
	if best == nil || best.LacksMS == 0 {
		return nil
	}
	keep := time.Duration(best.KeepMS) * time.Millisecond
	lacks := time.Duration(best.LacksMS) * time.Millisecond
	f := finding(Warning, causeHistoryShort, members, "less than --history can be undone")
	f.saw("the retained log reaches back %v of %v, to entry %d", (keep - lacks).Round(time.Second),
		keep, best.Index)
	f.advise(do(actWait, "wait %v: after a log purge, a move of all replicas or a burst of large "+
		"commands, the log grows back by itself", lacks.Round(time.Second)))
	f.adviseIf(persists(), do(actFreeSpace, "free space on the disks, or restart the nodes with a "+
		"higher --history-bytes or a lower --history").at(f.Nodes...).stopping())
	return []Finding{f}
}
