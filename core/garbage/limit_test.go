package garbage

import (
	"os"
	"runtime/debug"
	"testing"
	"testing/fstest"
)

// files are what a kernel tells, by path.
type files map[string]string

func (f files) system(mapped int64) system {
	m := fstest.MapFS{}
	for path, content := range f {
		m[path] = &fstest.MapFile{Data: []byte(content)}
	}
	return system{FS: m, mapped: mapped}
}

const (
	mounts = "31 22 0:28 / /sys/fs/cgroup rw - tmpfs tmpfs rw,mode=755\n"
	mount1 = "35 31 0:32 / /sys/fs/cgroup/memory rw,relatime shared:9 - cgroup cgroup rw,memory\n"
	mount2 = "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
)

func TestLimitsOfTheSurroundings(t *testing.T) {
	for name, c := range map[string]struct {
		files files
		want  Limit
	}{
		"nothing is told": {nil, Limit{none, ""}},
		"machine": {files{
			"proc/meminfo":     "MemTotal:       1000 kB\nMemFree: 1 kB\n",
			"proc/self/limits": "Limit  Soft  Hard  Units\nMax data size   unlimited  unlimited  bytes\n",
		}, Limit{1000 << 10, "/proc/meminfo"}},
		"version 2, a group above": {files{
			"proc/self/cgroup":                                   "0::/system.slice/raft.service\n",
			"proc/self/mountinfo":                                mount2,
			"sys/fs/cgroup/system.slice/memory.max":              "5000\n",
			"sys/fs/cgroup/system.slice/memory.high":             "max\n",
			"sys/fs/cgroup/system.slice/raft.service/memory.max": "max\n",
		}, Limit{5000, "/sys/fs/cgroup/system.slice/memory.max"}},
		"version 2, throttled": {files{
			"proc/self/cgroup": "0::/a\n", "proc/self/mountinfo": mount2,
			"sys/fs/cgroup/a/memory.max": "5000\n", "sys/fs/cgroup/a/memory.high": "4000\n",
		}, Limit{4000, "/sys/fs/cgroup/a/memory.high"}},
		"version 2, a namespace of its own": {files{
			"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": mount2,
			"sys/fs/cgroup/memory.max": "5000\n",
		}, Limit{5000, "/sys/fs/cgroup/memory.max"}},
		"version 1": {files{
			"proc/self/cgroup":                               "5:cpu,cpuacct:/x\n4:memory:/a/b\n0::/\n",
			"proc/self/mountinfo":                            mounts + mount1,
			"sys/fs/cgroup/memory/memory.limit_in_bytes":     "9223372036854771712\n",
			"sys/fs/cgroup/memory/a/memory.limit_in_bytes":   "6000\n",
			"sys/fs/cgroup/memory/a/b/memory.limit_in_bytes": "7000\n",
			"sys/fs/cgroup/memory/x/memory.limit_in_bytes":   "1\n",
		}, Limit{6000, "/sys/fs/cgroup/memory/a/memory.limit_in_bytes"}},
		"version 1, the container's group is mounted": {files{
			"proc/self/cgroup": "4:memory:/docker/f00\n",
			"proc/self/mountinfo": "35 31 0:32 /docker/f00 /sys/fs/cgroup/memory ro - " +
				"cgroup cgroup rw,memory\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "6000\n",
		}, Limit{6000, "/sys/fs/cgroup/memory/memory.limit_in_bytes"}},
		"version 1, a limit above the mounted group": {files{
			"proc/self/cgroup": "4:memory:/task/f00\n",
			"proc/self/mountinfo": "35 31 0:32 /task/f00 /sys/fs/cgroup/memory ro - " +
				"cgroup cgroup rw,memory\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
			"sys/fs/cgroup/memory/memory.stat":           "rss 1\nhierarchical_memory_limit 6000\n",
		}, Limit{6000, "/sys/fs/cgroup/memory/memory.stat"}},
		"ulimit -d": {files{
			"proc/self/limits": "Max data size             409600               unlimited  bytes\n",
			"proc/self/status": "VmSize:\t  900 kB\nVmData:\t  150 kB\n",
		}, Limit{350 << 10, "RLIMIT_DATA"}},
		"ulimit -v": {files{
			"proc/self/limits": "Max address space         1024000               unlimited  bytes\n",
			"proc/self/status": "VmSize:\t  900 kB\nVmData:\t  150 kB\n",
		}, Limit{200 << 10, "RLIMIT_AS"}},
	} {
		if got := c.files.system(100 << 10).least(Limit{none, ""}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// TestLimitOfThisProcess: GOMEMLIMIT counts if it is set, and the runtime's limit follows.
func TestLimitOfThisProcess(t *testing.T) {
	t.Setenv("GOGC", "100")
	t.Setenv("GOMEMLIMIT", "")
	before := debug.SetMemoryLimit(-1)
	free := FindLimit()
	stop := Tend(1)
	want := free.Bytes / 100 * limitPercent
	if got := debug.SetMemoryLimit(-1); free.Bytes < none && got != want {
		t.Errorf("got a limit of %d, want %d", got, want)
	}
	stop()
	if got := debug.SetMemoryLimit(-1); got != before {
		t.Errorf("got a limit of %d when it was stopped, want %d", got, before)
	}
	if err := os.Setenv("GOMEMLIMIT", "64MiB"); err != nil {
		t.Fatal(err)
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(64 << 20)) // as the runtime does at the start
	if got, want := FindLimit(), (Limit{64 << 20, "GOMEMLIMIT"}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	Tend(1)()
	if got := debug.SetMemoryLimit(-1); got != 64<<20 {
		t.Errorf("got a limit of %d, want what the user has said", got)
	}
}

func TestSmallUlimitKeepsRoomForAResult(t *testing.T) {
	for l, want := range map[Limit]int64{
		{100 << 20, "RLIMIT_AS"}: 75 << 20, {236 << 20, "RLIMIT_DATA"}: 200 << 20,
		{448 << 20, "RLIMIT_DATA"}: 448 << 20, {236 << 20, "/sys/fs/cgroup/memory.max"}: 236 << 20,
	} {
		if got := l.lessResult().Bytes; got != want {
			t.Errorf("%v: got %d, want %d", l, got, want)
		}
	}
}
