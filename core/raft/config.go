package raft

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Log reads the durable part of the log; a Raft keeps the newest entries in memory. Both methods
// may be called while a write returned by Take is in progress, but only for entries that no
// outstanding write changes.
type Log interface {
	// Entries appends entries lo … hi-1 to dst as core.Store.Entries does.
	Entries(dst []core.Entry, lo, hi core.Index, maxBytes int) ([]core.Entry, error)
	// Term returns the term of the entry at i as core.Store.Term does.
	Term(i core.Index) (core.Term, error)
}

// MaxPriority is the largest value of Config.Priority.
const MaxPriority = 100

// Config configures a replica. A zero number selects the default.
type Config struct {
	ID    core.NodeID  // the ID of this replica; required
	Group core.GroupID // the group it belongs to; required

	// ElectionTicks is the minimum election timeout in ticks. Each timeout is drawn at random from
	// [ElectionTicks, 2*ElectionTicks) (Raft §5.2), and doubles with each election that ends without
	// a leader, up to 16 times. Default 10.
	ElectionTicks int
	// HeartbeatTicks is the interval between a leader's heartbeats in ticks, less than
	// ElectionTicks. Default 1.
	HeartbeatTicks int
	// Seed seeds the random election timeouts. ID and Group are mixed in.
	Seed uint64
	// Priority ranks the voters as leaders: 0 is preferred. A replica adds this many minimum
	// election timeouts to each of its timeouts, and a leader transfers leadership to a voter with
	// a lower number that has caught up.
	Priority int
	// SlowWaitTicks makes a leader with a slow disk hand over. If most commits of SlowPeriodTicks
	// wait longer than this for its own disk, it ranks below every Priority for YieldTicks. Its
	// election timeout stays the same. Default: it never does. The other two default to 100 and 6,000
	// times SlowWaitTicks.
	SlowWaitTicks   int
	SlowPeriodTicks int
	YieldTicks      int
	// Leases makes a replica refuse votes for ElectionTicks after its start, because it may have
	// acknowledged a leader just before the restart (thesis §6.4.1). Only then does it promise its
	// leader not to vote, and only then may it serve reads under a lease: see Raft.Confirmed.
	Leases bool
	// Promise is the least duration of ElectionTicks, in a unit that all replicas share. It counts
	// only with Leases. A replica that restarts with a shorter promise, or with none, must first wait
	// for the difference. Default: ElectionTicks.
	Promise uint64
	// Incarnation must differ between incarnations of a replica. It is part of the numbers of its
	// read requests, so that a reply to an earlier incarnation is not mistaken for a current one.
	Incarnation uint32

	// Disk identifies the directory that holds the log. Votes and acknowledgements belong to it,
	// not to the node: see core.Membership.Placed. If it is zero they belong to the node, and a new
	// group has a membership without disks.
	Disk core.DiskID
	// FeatureLevel is the highest level that this replica supports. It is announced in replies, and
	// a new group begins at the lowest one among the voters that elect its first leader. It needs
	// Disk. Default: none is announced, and a group stays at core.FeatureLevel2 or below.
	FeatureLevel core.FeatureLevel
	// RestoredLevel is the feature level of the backup that the log was restored from. The group
	// begins at that level if the voters that elect its first leader support it. Default:
	// core.FeatureLevel2, which every backup with a history has had.
	RestoredLevel core.FeatureLevel
	// RestoredIndex is the last entry in that backup; zero: none, or unknown.
	RestoredIndex core.Index
	// Epoch is core.Membership.Epoch of the first entry, if this replica begins the group. It needs
	// Disk and core.LevelDirectory.
	Epoch uint64
	// API is the address at which clients reach this node. From core.LevelClientAddrs on, the leader
	// writes it into the membership. Default: none is announced.
	API string
	// Transient is announced like API, as core.Member.Transient, from core.LevelTransient on.
	Transient bool
	// Lost says that this replica had a log and lost it, so the group exists. While its log is
	// empty, the replica neither campaigns nor votes for a candidate whose log is empty too.
	Lost bool
	// History is the last Output.History of the previous incarnation.
	History core.History
	// NewHistory is the ID for the history that this replica starts if it becomes leader and the
	// group has none. It must be random and new for each incarnation. Zero: it starts none. If it
	// is set, the caller must persist Output.History.
	NewHistory core.HistoryID

	// MaxMessageBytes limits the entries of one Append by Entry.Size, and each entry unless
	// MaxEntryBytes is higher. Default 1 MiB.
	MaxMessageBytes int
	// MaxEntryBytes allows larger entries, each of which is sent in an Append of its own.
	MaxEntryBytes int
	// MaxInflight limits the unacknowledged Appends with entries per follower. Default 256.
	MaxInflight int
	// MaxInflightBytes limits the unacknowledged bytes of entries per follower: once they reach it,
	// no further entries are sent. Default 16 MiB.
	MaxInflightBytes int
	// MaxUncommittedBytes limits the uncommitted proposals of a leader. Default 64 MiB.
	MaxUncommittedBytes int
	// MaxApplyBytes limits the entries returned in Output.Apply and not yet reported by Applied.
	// One entry is always allowed. Default 64 MiB.
	MaxApplyBytes int
	// CacheBytes limits the durable and applied entries kept in memory for followers that lag
	// slightly. Durable entries that are not yet applied may take MaxApplyBytes more. Default 2 MiB.
	CacheBytes int
	// MaxHoldBytes and MaxHoldTicks limit how long a leader keeps the log after a snapshot for the
	// follower that the snapshot was sent to: until this many bytes have been appended, or this
	// many ticks have passed. Defaults: 1 GiB and 60,000.
	MaxHoldBytes int
	MaxHoldTicks int
	// SnapshotTicks is the time after which a snapshot that was sent is considered lost, if the
	// follower has not acknowledged it and SnapshotProgress was not called. The time doubles with
	// each consecutive loss, so that a slow transfer succeeds even if its progress is never
	// reported. Default: 10 times ElectionTicks.
	SnapshotTicks int
	// MaxReads limits the reads that wait for confirmation. Default 65536.
	MaxReads int

	// OutlivesDamage lets a leader continue if applied entries that a follower needs are damaged. The
	// caller must then take a snapshot: see Damage. Default: the damage stops the replica.
	OutlivesDamage bool
}

// withDefaults returns c with its defaults filled in, or an error if a field is invalid.
func (c Config) withDefaults() (Config, error) {
	for _, f := range []struct {
		name     string
		value    *int
		fallback int
	}{
		{"ElectionTicks", &c.ElectionTicks, 10},
		{"HeartbeatTicks", &c.HeartbeatTicks, 1},
		{"MaxMessageBytes", &c.MaxMessageBytes, 1 << 20},
		{"MaxEntryBytes", &c.MaxEntryBytes, 0},
		{"MaxInflight", &c.MaxInflight, 256},
		{"MaxInflightBytes", &c.MaxInflightBytes, 16 << 20},
		{"MaxUncommittedBytes", &c.MaxUncommittedBytes, 64 << 20},
		{"MaxApplyBytes", &c.MaxApplyBytes, 64 << 20},
		{"CacheBytes", &c.CacheBytes, 2 << 20},
		{"MaxHoldBytes", &c.MaxHoldBytes, 1 << 30},
		{"MaxHoldTicks", &c.MaxHoldTicks, 60_000},
		{"SnapshotTicks", &c.SnapshotTicks, 10 * cmp.Or(c.ElectionTicks, 10)},
		{"MaxReads", &c.MaxReads, 65536},
		{"Priority", &c.Priority, 0},
		{"SlowWaitTicks", &c.SlowWaitTicks, 0},
		{"SlowPeriodTicks", &c.SlowPeriodTicks, 100 * c.SlowWaitTicks},
		{"YieldTicks", &c.YieldTicks, 6000 * c.SlowWaitTicks},
	} {
		if *f.value < 0 {
			return c, fmt.Errorf("raft: %s is %d, must not be negative", f.name, *f.value)
		}
		if *f.value == 0 {
			*f.value = f.fallback
		}
	}
	c.Promise = cmp.Or(c.Promise, uint64(c.ElectionTicks))
	if !c.Leases {
		c.Promise = 0
	}
	switch {
	case c.Promise >= uint64(maxIndex):
		return c, fmt.Errorf("raft: Promise is %d, limit %d", c.Promise, maxIndex-1)
	case c.ID == 0:
		return c, errors.New("raft: ID is zero")
	case c.Group == 0:
		return c, errors.New("raft: Group is zero")
	case c.Priority > MaxPriority:
		return c, fmt.Errorf("raft: Priority is %d, limit %d", c.Priority, MaxPriority)
	case c.HeartbeatTicks >= c.ElectionTicks:
		return c, fmt.Errorf("raft: HeartbeatTicks is %d, must be below ElectionTicks, %d",
			c.HeartbeatTicks, c.ElectionTicks)
	}
	return c, nil
}
