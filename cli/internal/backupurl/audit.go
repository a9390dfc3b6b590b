package backupurl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// maxAudited bounds the other histories whose logs an Auditor watches.
const maxAudited = 16

// Auditor implements archive.Auditor with the rules of Locate.
type Auditor struct {
	Schedule archive.Schedule // as Parse returns it

	ends     string // see readEnds
	conflict string // the result for ends
}

// Conflict implements archive.Auditor. Locate may list the folders of all machines, so it runs only
// if there are several histories, and one of them has written since the last call.
func (a *Auditor) Conflict(ctx context.Context, own core.HistoryID) (string, error) {
	ends, err := a.readEnds(ctx, own)
	if err != nil || ends == a.ends {
		return a.conflict, err
	}
	conflict := ""
	if ends != "" {
		_, err := Located{Schedule: a.Schedule, Bucket: a.Schedule.Bucket}.newest(ctx, "", Want{})
		if open, ok := errors.AsType[openChoice](err); ok {
			conflict = open.Error()
		} else if err != nil {
			return a.conflict, err
		}
	}
	a.ends, a.conflict = ends, conflict
	return conflict, nil
}

// readEnds returns a text that changes when the default machine of any history gets a backup, or
// that of another history an archived entry. It is empty if no other history has a backup.
func (a *Auditor) readEnds(ctx context.Context, own core.HistoryID) (string, error) {
	list, err := archive.List(ctx, a.Schedule.Bucket)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	var others []*archive.End
	for _, b := range list {
		end := &archive.End{Bucket: a.Schedule.Bucket}
		if !b.Verified || end.History.UnmarshalText([]byte(b.History)) != nil {
			continue
		}
		fmt.Fprintln(&text, b.Name)
		isKnown := slices.ContainsFunc(others, func(e *archive.End) bool {
			return e.History == end.History
		})
		if end.History != own && !isKnown && len(others) < maxAudited {
			others = append(others, end)
		}
	}
	if others == nil {
		return "", nil
	}
	err = archive.ReadEnds(ctx, others)
	for _, end := range others {
		fmt.Fprintln(&text, end.Index, end.LogTime)
	}
	return text.String(), err
}
