package garbage

import (
	"runtime/debug"
	"testing"
)

func TestOtherProcessesReduceTheLimitAndThePageCacheDoesNot(t *testing.T) {
	const own = "RssAnon:\t 1 kB\n"
	for name, c := range map[string]struct {
		files files
		by    string
		want  int64
	}{
		"nothing is told": {nil, "RLIMIT_DATA", 9000},
		"version 1": {files{
			"proc/self/status": own,
			"g/memory.stat": "rss 5\ntotal_cache 6000\ntotal_rss_huge 7\ntotal_rss 3024\n" +
				"total_shmem 100\n",
		}, "/g/memory.limit_in_bytes", 6900},
		"version 2": {files{
			"proc/self/status": own, "g/memory.stat": "anon_thp 7\nanon 3024\nfile 6000\nshmem 100\n",
		}, "/g/memory.max", 6900},
		"the own part is unknown": {files{"g/memory.stat": "anon 3024\n"}, "/g/memory.max", 9000},
		"a busy host": {files{
			"proc/self/status": own, "proc/meminfo": "MemFree: 1 kB\nMemAvailable: 3 kB\n",
		}, Machine, 4096},
	} {
		if got := c.files.system(0).available(Limit{9000, c.by}); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestHardLimitIgnoresGOMEMLIMIT(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "64MiB")
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(64 << 20))
	if got := FindHardLimit(); got.By == "GOMEMLIMIT" || got.Bytes == 64<<20 {
		t.Errorf("got %v", got)
	}
}

func TestNeighbourInAGroupAboveTightensTheLimit(t *testing.T) {
	own := Limit{5000, "/sys/fs/cgroup/p/c/memory.max"}
	pod := Limit{8000, "/sys/fs/cgroup/p/memory.max"}
	for used, want := range map[string]Limit{"anon 2024\n": own, "anon 6024\n": pod} {
		s := files{
			"proc/self/cgroup": "0::/p/c\n", "proc/self/mountinfo": mount2,
			"proc/self/status": "RssAnon:\t 1 kB\n", "proc/meminfo": "MemTotal: 1000 kB\n",
			own.By[1:]: "5000\n", "sys/fs/cgroup/p/c/memory.stat": "anon 1024\n",
			pod.By[1:]: "8000\n", "sys/fs/cgroup/p/memory.stat": used,
		}.system(0)
		if got := s.tightest(); got != want {
			t.Errorf("%q: got %v, want %v", used, got, want)
		}
	}
}

func TestGivenLimitReplacesWhatTheSystemSays(t *testing.T) {
	s := files{
		"proc/self/status": "RssAnon:\t 1 kB\n", "proc/meminfo": "MemTotal: 8 kB\nMemAvailable: 1 kB\n",
	}.system(0)
	s.given = 6000
	if l := s.tightest(); l != (Limit{6000, Given}) || s.available(l) != 6000 {
		t.Errorf("got %v, of which %d bytes are available", l, s.available(l))
	}
}
