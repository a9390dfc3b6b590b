package archive

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// thinnedPeriod is the period of the backups that only Schedule.Reach keeps. With a backup a
// minute, a week would otherwise have 10,000, of which every restore reads the beginning.
const thinnedPeriod = time.Hour

// prune deletes those of the backups before a new one that exceed Keep and Reach, the lowest
// indexes first, those that were never completed, and the log that no remaining backup needs.
//
// A backup in cold storage takes its place by the time in its name. Any other whose index cannot be
// read neither counts nor is deleted. Nor is one of another branch: this cluster may be a copy, and
// that branch the original. What precedes one is kept too, and so is every cold one then.
func (s *Scheduler) prune(ctx context.Context, older []Backup, newest Backup) error {
	if s.schedule.Keep == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.saveTime())
	defer cancel()
	s.readIndexes(ctx, older, len(older))
	var own, others []Backup
	for _, b := range byIndex(older) {
		if s.foreign[b.Name] {
			others = append(others, b)
		} else {
			own = append(own, b)
		}
	}
	own, conflicting := branchOf(own, newest.point())
	others = append(others, conflicting...)
	kept, surplus := s.divide(newest, withCold(own, older), others)
	for _, b := range older {
		if !b.Verified && time.Since(b.Time) > s.saveTime()+maxSkew {
			surplus = append(surplus, b)
		}
	}
	for _, b := range surplus {
		if err := remove(ctx, s.bucket(), b.Name); err != nil {
			return err
		}
	}
	counted := 0
	for _, b := range older {
		if !b.Verified {
			continue
		}
		isWanted := counted < s.schedule.Keep-1 || newest.Time.Sub(b.Time) < s.schedule.Reach
		counted++
		if isWanted && b.Index == 0 && !b.isCold {
			return nil // it may become readable again, and then needs its log
		}
	}
	return s.pruneLog(ctx, newest, kept)
}

// withCold inserts the cold backups of a listing into a branch, by the times in their names.
func withCold(branch, list []Backup) []Backup {
	for _, b := range list {
		if b.isCold {
			i := len(branch)
			for i > 0 && branch[i-1].Time.Before(b.Time) {
				i--
			}
			branch = slices.Insert(branch, i, b)
		}
	}
	return branch
}

// divide returns the backups that stay, and those that go. own is the branch before the newest
// backup, the last first, and others are on other branches.
func (s *Scheduler) divide(newest Backup, own, others []Backup) (kept, surplus []Backup) {
	kept = append([]Backup{newest}, others...)
	var reached time.Duration // the age of the last kept backup
	for i, b := range own {
		isFirst := i == len(own)-1 || s.schedule.Every >= thinnedPeriod ||
			!own[i+1].Time.Truncate(thinnedPeriod).Equal(b.Time.Truncate(thinnedPeriod))
		isInReach := isFirst && reached < s.schedule.Reach
		isShared := slices.ContainsFunc(others, func(o Backup) bool {
			return b.isCold || b.point().leadsTo(o.point())
		})
		if i < s.schedule.Keep-1 || isShared || isInReach {
			kept, reached = append(kept, b), ageOf(b, newest)
		} else {
			surplus = append(surplus, b)
		}
	}
	return kept, surplus
}

// ageOf returns how long before the newest backup another was made. The time in a name is that of
// one node, whose clock may be wrong, so the log must show that age too.
func ageOf(b, newest Backup) time.Duration {
	made := b.LogTime
	if b.isCold {
		made = b.Time.UnixNano()
	}
	return max(min(newest.Time.Sub(b.Time), time.Duration(newest.LogTime-made)), 0)
}

// pruneLog deletes the pieces of each run that precede all kept backups from its origin on.
func (s *Scheduler) pruneLog(ctx context.Context, newest Backup, kept []Backup) error {
	var history core.HistoryID
	if err := history.UnmarshalText([]byte(newest.History)); err != nil {
		return err
	}
	var cold []point // stand for the unknown entries of cold backups, and are no later than those
	for _, b := range kept {
		if b.isCold {
			cold = append(cold, point{math.MaxUint64, b.Time.Add(-maxSkew).UnixNano()})
		}
	}
	runs, err := listRuns(ctx, s.schedule.Bucket, history)
	for i := 0; err == nil && i < len(runs); i++ {
		var bases []point
		for _, b := range kept {
			if !b.isCold && runs[i].origin.leadsTo(b.point()) && b.LogTime <= newest.LogTime {
				bases = append(bases, b.point())
			}
		}
		if len(bases) > 0 {
			err = s.pruneRun(ctx, runs[i], append(bases, cold...), i == 0 && s.schedule.LogLag != 0)
		}
	}
	return err
}

// pruneRun deletes the pieces that precede all bases, and the folders that become empty. If the run
// goes on, it keeps the last piece, which is its end.
func (s *Scheduler) pruneRun(ctx context.Context, r *run, bases []point, goesOn bool) error {
	isNeeded := func(p piece) bool {
		return slices.ContainsFunc(bases, func(base point) bool { return !p.last.leadsTo(base) })
	}
	for i, number := range r.folders {
		whole, incomplete, err := r.list(ctx, number)
		if err != nil {
			return err
		}
		total, hasEnd := len(whole)+len(incomplete), goesOn && i == len(r.folders)-1
		if hasEnd && len(whole) > 0 {
			whole = whole[:len(whole)-1]
		}
		surplus := slices.DeleteFunc(append(whole, incomplete...), isNeeded)
		err = inParallel(len(surplus), func(i int) error {
			return s.delete(ctx, r.folder(number), surplus[i].name())
		})
		if err != nil || hasEnd || len(surplus) < total {
			return err
		}
		log := folderAt(r.machine, logFolder)
		if _, isDir := log.(Dir); isDir {
			_ = log.Delete(ctx, r.folderName(number)) // it stays if it has files of others
		}
		for _, name := range r.markers[number] {
			if err := s.delete(ctx, log, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// delete deletes a file, which counts as progress.
func (s *Scheduler) delete(ctx context.Context, folder Bucket, name string) error {
	if err := (watchedBucket{folder, s.report}).Delete(ctx, name); err != nil {
		return fmt.Errorf("delete %s/%s: %w", folder, name, err)
	}
	return nil
}
