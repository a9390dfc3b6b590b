package scrub

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// place is where damage is: in a small file, in a snapshot, or, if it is zero, in the log.
type place struct {
	file     string
	group    core.GroupID
	snapshot core.Index
}

// checkAll checks all places that are not being repaired, and returns how long that has taken.
func (s *Scrubber) checkAll() time.Duration {
	start, before := time.Now(), s.pacer.read
	var unchecked []string
	check := func(at place, what string, read func() ([]core.Damage, error)) {
		if s.isKnown(at) || s.pacer.ctx.Err() != nil {
			return
		}
		switch list, err := read(); {
		case errors.Is(err, core.ErrCorrupt):
			s.found(at, err, list)
		case err != nil && !s.isStopping(err) && len(unchecked) < MaxListed:
			unchecked = append(unchecked, shorten(fmt.Sprintf("%s: %v", what, err)))
		}
		s.repairAll(start) // a repair does not wait for the end of a long check
	}
	for _, name := range s.config.Files.Names() {
		check(place{file: name}, name, func() ([]core.Damage, error) {
			return nil, s.config.Files.Check(name)
		})
	}
	check(place{}, "the log", s.checkLog)
	groups, _ := s.config.Store.Groups() // the check of the log reports its errors
	for _, g := range groups {
		if meta := s.newestSnapshot(g); meta.Size > 0 {
			at := place{group: g, snapshot: meta.Index}
			check(at, fmt.Sprint("the snapshot of group ", g), func() ([]core.Damage, error) {
				return nil, s.checkSnapshot(g, meta)
			})
		}
	}
	s.endCheck(time.Since(start), s.pacer.read-before, unchecked)
	return time.Since(start)
}

// isStopping reports whether an error is due to the end of the node.
func (s *Scrubber) isStopping(err error) bool {
	return s.pacer.ctx.Err() != nil || errors.Is(err, core.ErrClosed)
}

// newestSnapshot returns that of an open replica, or zero.
func (s *Scrubber) newestSnapshot(g core.GroupID) core.SnapshotMeta {
	if state, err := s.config.Store.State(g); err == nil && s.config.IsOpen(g) {
		return state.Snapshot
	}
	return core.SnapshotMeta{}
}

var errReplaced = errors.New("the snapshot was replaced")

// checkSnapshot ends without an error once the node has replaced the snapshot. An open file keeps
// its space, which the next snapshot needs before further entries take it.
func (s *Scrubber) checkSnapshot(g core.GroupID, meta core.SnapshotMeta) error {
	err := s.config.CheckSnapshot(g, meta, func(bytes int) error {
		if !s.newestSnapshot(g).Equal(meta) {
			return errReplaced
		}
		return s.pacer.pace(bytes)
	})
	if err != nil && !s.newestSnapshot(g).Equal(meta) {
		return nil
	}
	return err
}

// checkLog returns the damage of the store, and its first error. That is no core.ErrCorrupt if the
// only damaged entries are of closed replicas, which have a finding and a repair of their own.
func (s *Scrubber) checkLog() ([]core.Damage, error) {
	store, ok := core.As[core.CheckedStore](s.config.Store)
	if !ok {
		if why := s.config.Unchecked(); why != "" {
			return nil, errors.New(why)
		}
		return nil, nil
	}
	list, err := store.Check(s.pacer.pace)
	if len(list) == 0 {
		return nil, err
	}
	if i := slices.IndexFunc(list, s.isOfClosedReplica); i >= 0 &&
		!slices.ContainsFunc(list, s.isInOpenLog) {
		return nil, fmt.Errorf("the log cannot be checked in full until a damaged replica, which is "+
			"not running, is replaced or dropped: %v", list[i].Err)
	}
	return list, list[0].Err
}

// isInOpenLog reports whether damage is an entry that an open replica has in its log.
func (s *Scrubber) isInOpenLog(d core.Damage) bool {
	if d.Index == 0 || !s.config.IsOpen(d.Group) {
		return false
	}
	state, err := s.config.Store.State(d.Group)
	return err == nil && state.Start.Index < d.Index && d.Index <= state.Last.Index
}

// isOfClosedReplica reports whether damage is an entry of a replica that is stored, but not open.
func (s *Scrubber) isOfClosedReplica(d core.Damage) bool {
	if d.Index == 0 || s.config.IsOpen(d.Group) {
		return false
	}
	_, err := s.config.Store.State(d.Group)
	return !errors.Is(err, core.ErrNoGroup)
}
