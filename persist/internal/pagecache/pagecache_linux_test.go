package pagecache

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestResetEvictsAFileOfTheHost(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "f")
	check(os.WriteFile(path, []byte("dirty"), 0o600))
	check(Reset(vfs.OS(), path))
	f, err := os.Open(path)
	check(err)
	defer f.Close()
	page, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ, unix.MAP_SHARED)
	check(err)
	defer unix.Munmap(page)
	var state byte
	_, _, errno := syscall.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&page[0])), 1,
		uintptr(unsafe.Pointer(&state)))
	var system unix.Statfs_t
	check(unix.Statfs(path, &system))
	// The page cache is the only place of a file on tmpfs.
	if got, want := state&1 == 1, system.Type == unix.TMPFS_MAGIC; errno != 0 || got != want {
		t.Errorf("the page is cached: got %v (errno %d), want %v", got, errno, want)
	}
}
