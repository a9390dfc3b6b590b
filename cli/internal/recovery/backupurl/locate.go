package backupurl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/archive"
)

// ErrNoBackup is the error of Locate for a machine, or the wanted history, without a backup.
// Located.Bucket is valid with it.
var ErrNoBackup = errors.New("has no usable backup")

// Want describes the state for which Locate finds a backup. The zero value is the newest state of
// the machine whose backups are at the URL.
type Want struct {
	Name    string         // of a named machine
	History core.HistoryID // of that machine; zero: Locate chooses
	At      time.Time      // a history that began after this time does not count
	Before  core.Index     // nor does one that has the entry before this one from its ancestor
	// Into is the history of a cluster that gets the named machines. Locate prefers the history that
	// it continues.
	Into core.History
}

// Located is a backup of a machine, which stands for its branch.
type Located struct {
	Schedule archive.Schedule // of the URL
	Bucket   archive.Bucket   // has the backups of the machine
	Name     string
	// IsGiven reports that the URL, Want.History or Want.Into has named the history.
	IsGiven bool
}

// Locate returns the backup that a URL names, or else the newest of the history that descends from
// all others there, or has followed them. It does not choose between clusters that ran at the same
// time, or between strangers: the newer one may have been started empty by mistake. Nor does it
// pass over an unreadable file that may be the newest.
func Locate(ctx context.Context, url string, w Want) (l Located, err error) {
	if l.Schedule, l.Name, err = Parse(url, os.Getenv); err != nil {
		return l, exit.Usagef("%w", err)
	}
	l.Bucket, l.IsGiven = l.Schedule.Bucket, l.Name != "" || w.History != 0
	file := l.Name // of the default machine
	if w.Name != "" && !isFolderOf(l.Bucket, w.Name) {
		l.Bucket, l.Name = Folder(l.Bucket, w.Name), ""
	}
	if l.Name != "" {
		return l, nil
	}
	var c Cluster // of that file
	if w.History == 0 && file != "" {
		if c, err = ReadCluster(ctx, l.Schedule.Bucket, file); err != nil {
			return l, err
		}
		if g := c.find(w.Name); g != nil && w.At.IsZero() && w.Before == 0 {
			w.History = g.History.ID
		}
	}
	if l.Name, err = l.newest(ctx, file, w); err != nil {
		return l, err
	}
	if w.History == 0 && file != "" {
		meta, err := ReadMeta(ctx, l.Bucket, l.Name)
		if err == nil && !c.Owns(meta) {
			err = fmt.Errorf("%s has no backup of the cluster of %s", l.Bucket, file)
		}
		return l, err
	}
	l.IsGiven = l.IsGiven || w.Into.After != 0 && isOf(l.Name, w.Into.After)
	return l, nil
}

// isOf reports whether a backup with this name is of a history.
func isOf(name string, history core.HistoryID) bool {
	return strings.Contains(name, "-"+history.String()+"-")
}

// newest returns the name of the backup to take in l.Bucket. file is the backup of the default
// machine that the URL names, if any.
func (l Located) newest(ctx context.Context, file string, w Want) (string, error) {
	tips, err := readTips(ctx, l.Bucket, w.History)
	if err == nil && slices.ContainsFunc(tips, func(b archive.Backup) bool {
		return b.History != tips[0].History
	}) {
		tips, err = l.chooseHistory(ctx, tips, file, w)
	}
	if err == nil && len(tips) > 1 && !w.At.IsZero() {
		tips, err = coverers(ctx, l.Bucket, tips, w.At)
	}
	if err != nil {
		return "", err
	}
	if len(tips) > 1 {
		return "", exit.Usagef("the newest backup in %s is unclear: the cluster has gone back in time, "+
			"or a copy of it has written there too; add a file to the URL, and --at latest for an "+
			"archived log. The choices:\n  %s", l.Bucket, choices(tips))
	}
	return tips[0].Name, nil
}

// readTips returns the results of archive.Newest for a history, or for all if that is zero. There
// is at least one.
func readTips(
	ctx context.Context, bucket archive.Bucket, history core.HistoryID,
) ([]archive.Backup, error) {
	list, unreadable, err := archive.Newest(ctx, bucket)
	if err != nil {
		return nil, err
	}
	others := len(list)
	if history != 0 {
		list = slices.DeleteFunc(list, func(b archive.Backup) bool { return !isOf(b.Name, history) })
		maps.DeleteFunc(unreadable, func(name string, _ error) bool { return !isOf(name, history) })
	}
	if err := forgetOlder(ctx, bucket, list, unreadable); err != nil {
		return nil, err
	}
	switch {
	case len(unreadable) > 0:
		err := unreadable[slices.Max(slices.Collect(maps.Keys(unreadable)))]
		if len(list) == 0 {
			return nil, err
		}
		return nil, fmt.Errorf("%w\nunreadable backups, which may be newer: %d; to do without them, "+
			"restore from a file in %s, with --at latest for an archived log. The newest that can be "+
			"read:\n  %s", err, len(unreadable), bucket, choices(list))
	case len(list) == 0 && others > 0:
		return nil, fmt.Errorf("%s %w of history %v, only of other clusters or machines, or from "+
			"before or after a restore", bucket, ErrNoBackup, history)
	case len(list) == 0:
		return nil, fmt.Errorf("%s %w; check the URL, and that a backup has finished", bucket,
			ErrNoBackup)
	}
	return list, nil
}

// forgetOlder deletes the errors of the unreadable backups that a tip has replaced: those of its
// history that were begun before it, and those that were begun before its history. The second does
// not hold for a cluster that continues none, which may have been started empty by mistake.
//
// A slow clock gives a new backup an early name. So a file that is not cold, and therefore old, is
// passed over only beside an archived log, which has its writes too.
func forgetOlder(
	ctx context.Context, bucket archive.Bucket, tips []archive.Backup, unreadable map[string]error,
) error {
	if len(unreadable) == 0 {
		return nil
	}
	list, err := archive.List(ctx, bucket)
	if err != nil {
		return err
	}
	hasLog, err := HasLog(ctx, bucket)
	if err != nil {
		return err
	}
	for _, tip := range tips {
		if time.Until(tip.Time) > maxAhead { // its name says nothing
			continue
		}
		meta, err := ReadMeta(ctx, bucket, tip.Name)
		if err != nil {
			return err
		}
		began := tip.Time
		for _, b := range list {
			if b.History == tip.History {
				began = b.Time
			}
		}
		isSuccessor := meta.History.After != 0 || meta.Name != ""
		for _, b := range list {
			isOlder := b.History == tip.History && b.Time.Before(tip.Time) ||
				isSuccessor && b.Time.Before(began)
			if isOlder && (hasLog || errors.Is(unreadable[b.Name], archive.ErrCold)) {
				delete(unreadable, b.Name)
			}
		}
	}
	return nil
}

// chooseHistory returns the tips of one of several histories.
func (l Located) chooseHistory(
	ctx context.Context, tips []archive.Backup, file string, w Want,
) ([]archive.Backup, error) {
	all, err := l.readGenerations(ctx, tips, w)
	if err == nil {
		all, err = w.begun(ctx, l.Bucket, all)
	}
	if err != nil {
		return nil, err
	}
	g := find(all, w.Into.After)
	if g == nil && file != "" {
		g, err = l.listed(ctx, all, file, w)
	}
	if g == nil && err == nil {
		if err := l.checkCluster(ctx, all[0].machine, file, w); err != nil {
			return nil, err
		}
		g, err = descendant(ctx, l.Bucket, all)
	}
	if errors.Is(err, exit.ErrUsage) {
		if g, err = l.listed(ctx, all, file, w); g == nil && err == nil && !w.At.IsZero() {
			g, err = coverer(ctx, l.Bucket, all, w.At)
		}
		if g == nil && err == nil {
			g, err = successor(ctx, l.Bucket, all)
		}
	}
	if err != nil {
		return nil, err
	}
	if g.machine == "" {
		err = warnOfRecent(ctx, g.line(len(all)))
	}
	return g.tips, err
}

// checkCluster refuses to choose among the histories of a named machine if its cluster has forked.
// The machine itself may have been idle on one side.
func (l Located) checkCluster(ctx context.Context, machine, file string, w Want) error {
	root := RootOf(l.Schedule, machine)
	if file != "" || root.Bucket.String() == l.Bucket.String() {
		return nil
	}
	_, err := Locate(ctx, OfFile(root, ""), Want{At: w.At})
	if errors.Is(err, errFork) {
		return err
	}
	return StoreFailure(err)
}

// listed returns the generation of a named machine that its cluster lists, or that of its nearest
// ancestor, or nil. For the URL of the machine's own folder, no stranger may be there.
func (l Located) listed(
	ctx context.Context, all []*generation, file string, w Want,
) (*generation, error) {
	meta, err := ReadMeta(ctx, l.Bucket, all[0].tips[0].Name)
	root := RootOf(l.Schedule, meta.Name)
	if err != nil || root.Bucket.String() == l.Bucket.String() {
		return nil, StoreFailure(err)
	}
	cluster, err := Locate(ctx, OfFile(root, file), Want{At: w.At})
	var c Cluster
	if err == nil {
		c, err = ReadCluster(ctx, root.Bucket, cluster.Name)
	}
	m := c.find(meta.Name)
	if err != nil || m == nil {
		return nil, StoreFailure(err)
	}
	lineage := m.Lineage()
	isStranger := func(g *generation) bool {
		return !slices.Contains(lineage, g.ID) && !slices.Contains(lineage, g.After)
	}
	if isFolderOf(l.Schedule.Bucket, meta.Name) && slices.ContainsFunc(all, isStranger) {
		return nil, nil
	}
	return find(all, lineage...), nil
}

// find returns the machine with a name, also if it was dropped later, or nil.
func (c Cluster) find(name string) *directory.Group {
	for _, g := range slices.Concat(c.Machines, c.Dropped) {
		if g.Name == name {
			return g
		}
	}
	return nil
}
