package seeds

import (
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// A node cannot tell a restore that was broken off from one that pauses. So its upload and its
// state stay for the time of patience, unless another restore or recovery needs their room.
const (
	// silentTime is the pause after which an upload yields its space to that of any user.
	silentTime = 30 * time.Second
	// placeTime is the pause after which it yields its place among maxUploads to one of its user.
	placeTime = 2 * time.Second
)

// yieldUpload removes the upload that has paused longest, of those that are silent, or are of this
// user and have had no piece since a time. It reports whether there was one. The caller holds
// uploadMu.
func (k *Keeper) yieldUpload(to uint64, user string, since time.Time) (bool, error) {
	var oldest *upload
	var stream uint64
	for s, u := range k.uploads {
		isBroken := time.Since(u.touched) > silentTime || u.user == user && u.touched.Before(since)
		isOlder := oldest == nil || u.touched.Before(oldest.touched)
		if isBroken && isOlder && s != to && u.readers == 0 {
			oldest, stream = u, s
		}
	}
	if oldest == nil {
		return false, nil
	}
	return true, k.remove(stream)
}

// abandon marks the states of a job that has failed. The caller holds mu.
func (k *Keeper) abandon(key string) {
	for id, s := range k.seeds {
		if s.key == key {
			s.isAbandoned = true
			k.seeds[id] = s
		}
	}
}

// yieldSeeds removes the states that no group begins with, if the disk would lack room for them a
// second time and for more bytes. It reports whether there were any.
func (k *Keeper) yieldSeeds(more int64) (hasYielded bool, err error) {
	free, isKnown := k.config.FreeBytes()
	var unused []core.GroupID
	k.mu.Lock() // so that First is not called between a look at the directory and the removal
	for id, s := range k.seeds {
		g := k.config.Directory().Group(id)
		if g == nil && s.isAbandoned || g != nil && g.State == directory.Dropped {
			unused, more = append(unused, id), more+2*s.first.Size
		}
	}
	if !isKnown || free >= more {
		unused = nil
	}
	for _, id := range unused {
		delete(k.seeds, id)
	}
	k.mu.Unlock()
	for _, id := range unused {
		err = errors.Join(err, k.discard(id))
	}
	return len(unused) > 0, err
}
