package garbage

import (
	"os"
	"path"
)

// Available returns the part of a limit of FindHardLimit that other processes leave to this one
// now, in its control group and on the host. The page cache does not count, because the kernel
// reclaims it.
func (l Limit) Available() int64 { return system{FS: os.DirFS("/")}.available(l) }

// FindTightestLimit returns the hard limit of which other processes leave the least to this one
// now. That may be the larger limit of a control group above its own, which it shares with them.
func FindTightestLimit() Limit { return thisSystem().tightest() }

func (s system) tightest() Limit {
	host := s.field("proc/meminfo", "MemTotal:") << 10
	tightest := s.least(Limit{Bytes: none}).lessResult()
	least := s.available(tightest)
	for _, l := range s.limits() {
		if l.Bytes > 0 && l.Bytes < host && l != tightest && path.IsAbs(l.By) {
			if left := s.available(l); left < least {
				tightest, least = l, left
			}
		}
	}
	return tightest
}

func (s system) available(l Limit) int64 {
	bytes, own := l.Bytes, s.field("proc/self/status", "RssAnon:")<<10
	if own == 0 || l.By == Given { // without its own, the memory of the others is unknown
		return bytes
	}
	if path.IsAbs(l.By) && l.By != Machine {
		stat := path.Join(path.Dir(l.By), "memory.stat")
		group := s.field(stat, "total_rss ") + s.field(stat, "total_shmem ") // version 1
		if group == 0 {
			group = s.field(stat, "anon ") + s.field(stat, "shmem ")
		}
		bytes -= max(group-own, 0)
	}
	if free := s.field("proc/meminfo", "MemAvailable:") << 10; free > 0 {
		bytes = min(bytes, own+free)
	}
	return max(bytes, 1)
}
