package wal

import (
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/aio"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// refuse makes a system call fail on the thread of the calling goroutine, as a container's filter
// does. The thread ends with the goroutine.
func refuse(t *testing.T, call uint32, errno syscall.Errno) {
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: call, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	must(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	_, _, errno = syscall.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		t.Fatal(errno)
	}
}

// hostLog opens a log on the host's file system, and returns what it logs.
func hostLog(t *testing.T, c Config) (*Log, *strings.Builder) {
	lines := new(strings.Builder)
	c.Inline, c.Logger = true, slog.New(slog.NewTextHandler(lines, nil))
	l, err := Open(vfs.OS(), t.TempDir(), c)
	must(t, err)
	t.Cleanup(func() { l.Close() })
	return l, lines
}

func appendOne(i core.Index) []core.Update {
	return []core.Update{{Group: 1, Entries: entries(1, i, i+1, 10)}}
}

func TestRefusedSystemCallFallsBackToFdatasync(t *testing.T) {
	for name, call := range map[string]uint32{
		"eventfd": unix.SYS_EVENTFD2, "io_setup": unix.SYS_IO_SETUP,
		"io_submit": unix.SYS_IO_SUBMIT, "io_getevents": unix.SYS_IO_GETEVENTS,
	} {
		t.Run(name, func(t *testing.T) {
			refuse(t, call, syscall.EPERM)
			l, lines := hostLog(t, Config{})
			write(t, l, install(1))
			must(t, l.Write(appendOne(1)))
			if n := strings.Count(lines.String(), name+": operation not permitted"); n != 1 {
				t.Errorf("the refusal is logged %d times, want once: %s", n, lines)
			}
			refuse(t, unix.SYS_FDATASYNC, syscall.EIO)
			wantErr(t, "write without fdatasync", l.Write(appendOne(2)), syscall.EIO)
		})
	}
}

func TestBlockingSyncSelectsTheSystemCall(t *testing.T) {
	for name, want := range map[string]error{"default": nil, "blocking": syscall.EIO} {
		t.Run(name, func(t *testing.T) {
			l, _ := hostLog(t, Config{BlockingSync: want != nil})
			refuse(t, unix.SYS_FDATASYNC, syscall.EIO)
			wantErr(t, "write without fdatasync", l.Write([]core.Update{install(1)}), want)
		})
	}
}

// failingOnce is a file of the host whose first sync by the kernel fails.
type failingOnce struct {
	vfs.File
	syncs int
}

func (f *failingOnce) Sync() error { f.syncs++; return nil }

func (f *failingOnce) SyncBy(*aio.Syncer) error {
	if f.syncs++; f.syncs == 1 {
		return syscall.EIO
	}
	return nil
}

func TestFailedSyncOfTheKernelIsNotRepeated(t *testing.T) {
	l, _ := hostLog(t, Config{})
	write(t, l, install(1))
	f := &failingOnce{File: l.active().file}
	l.active().file = f
	first, second := l.Write(appendOne(1)), l.Write(appendOne(1))
	if !errors.Is(first, syscall.EIO) || second == nil || f.syncs != 1 {
		t.Errorf("got %v, then %v, after %d syncs; want two errors and one sync", first, second, f.syncs)
	}
}
