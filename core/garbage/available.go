package garbage

import (
	"os"
	"path"
)

// Available returns the part of a limit of FindHardLimit that other processes leave to this one
// now, in its control group and on the host. The page cache does not count, because the kernel
// reclaims it.
func (l Limit) Available() int64 { return system{FS: os.DirFS("/")}.available(l) }

func (s system) available(l Limit) int64 {
	bytes, own := l.Bytes, s.field("proc/self/status", "RssAnon:")<<10
	if own == 0 { // the memory of the others cannot be told from it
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
