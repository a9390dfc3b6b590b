package backupurl

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

const (
	// maxAudited bounds the other histories that an Auditor watches.
	maxAudited = 16
	// maxAuditPause bounds the time for which an Auditor repeats an answer.
	maxAuditPause = 24 * time.Hour
)

// Auditor implements archive.Auditor with the rules of Locate.
type Auditor struct {
	Schedule archive.Schedule // as Parse returns it

	ends     string    // the last result of readEnds
	changed  time.Time // when ends last changed
	examined time.Time // when conflict and err were found
	conflict string
	err      error
}

// Conflict implements archive.Auditor. Locate reads every backup's head, and may list the folders
// of all machines. So it runs when another history has written, and then after pauses that double.
func (a *Auditor) Conflict(ctx context.Context, own core.HistoryID) (string, error) {
	ends, err := a.readEnds(ctx, own)
	if err != nil || ends == "" {
		return "", err
	}
	now := time.Now()
	if ends != a.ends {
		a.ends, a.changed = ends, now
	} else if now.Sub(a.examined) < min(a.examined.Sub(a.changed), maxAuditPause) {
		return a.conflict, a.err
	}
	a.examined, a.conflict = now, ""
	_, a.err = Located{Schedule: a.Schedule, Bucket: a.Schedule.Bucket}.newest(ctx, "", Want{})
	if open, ok := errors.AsType[openChoice](a.err); ok {
		a.conflict, a.err = open.Error(), nil
	} else if StoreFailure(a.err) != nil {
		a.examined = a.changed // the next call tries again
	}
	return a.conflict, a.err
}

// readEnds returns a text that changes when the default machine of another history gets a backup or
// an archived entry. It is empty if no other history has a backup.
func (a *Auditor) readEnds(ctx context.Context, own core.HistoryID) (text string, _ error) {
	list, err := archive.List(ctx, a.Schedule.Bucket)
	if err != nil {
		return "", err
	}
	var others []*archive.End
	isSeen := map[core.HistoryID]bool{own: true}
	for _, b := range list {
		end := &archive.End{Bucket: a.Schedule.Bucket}
		isValid := b.Verified && end.History.UnmarshalText([]byte(b.History)) == nil
		if isValid && !isSeen[end.History] && len(others) < maxAudited {
			isSeen[end.History], others = true, append(others, end)
		}
	}
	err = archive.ReadEnds(ctx, others)
	for _, end := range others {
		text += fmt.Sprintln(end.Backup.Name, end.Index, end.LogTime)
	}
	return text, err
}
