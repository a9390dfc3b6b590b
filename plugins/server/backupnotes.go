package server

import (
	"encoding/json"
	"errors"
	"io/fs"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
)

// recallBackups gives the scheduler the notes of the earlier run, unless the URL has changed. A
// file that cannot be read costs only the comparison with the backups that it names.
func (p *parts) recallBackups() {
	var notes []archive.Note
	b, err := nodedir.ReadBackups(p.config.fs(), p.config.Dir)
	if err == nil && b.URL == p.config.Backup.Location() {
		err = json.Unmarshal(b.Notes, &notes)
	}
	if err == nil {
		p.scheduler.Recall(notes)
	} else if !errors.Is(err, fs.ErrNotExist) {
		p.config.Log.Warn("the record of earlier backups cannot be read, so the node cannot warn if "+
			"any of them is missing; new backups are not affected", "err", err)
	}
}

// recordBackups saves the URL of the backups, and the notes about the machines of this node.
func (p *parts) recordBackups(notes []archive.Note) error {
	isHeld := map[core.GroupID]bool{core.DefaultGroup: true}
	for _, r := range p.records.Replicas() {
		isHeld[r.Group] = true
	}
	data, err := json.Marshal(slices.DeleteFunc(notes, func(n archive.Note) bool {
		return !isHeld[n.Group]
	}))
	if err == nil {
		err = p.records.SaveBackups(nodedir.Backups{URL: p.config.Backup.Location(), Notes: data})
	}
	if records.IsFatal(err) {
		p.end(err)
	}
	return err
}
