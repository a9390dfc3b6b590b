package persisttest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// descriptors lists the open files of the process.
const descriptors = "/proc/self/fd"

// withFault calls do while the descriptors by which the process writes to files below dir lead to
// something else: to the same file for reading only, to /dev/null, which cannot be synced, or to
// /dev/full.
func withFault(dir string, fault fileFault, do func() error) (err error) {
	list, err := os.ReadDir(descriptors)
	if err != nil {
		return notApplicable("the store does not use Env.FS, and its files are hidden: %v", err)
	}
	for _, entry := range list {
		path, _ := os.Readlink(filepath.Join(descriptors, entry.Name())) // empty if it is closed
		fd, _ := strconv.Atoi(entry.Name())
		if !strings.HasPrefix(path, dir+"/") {
			continue
		}
		flags, _, failed := syscall.Syscall(syscall.SYS_FCNTL, uintptr(fd), syscall.F_GETFL, 0)
		if failed != 0 || flags&syscall.O_ACCMODE == syscall.O_RDONLY {
			continue
		}
		other, mode := path, os.O_RDONLY
		switch {
		case fault == syncsFail && flags&syscall.O_DSYNC == 0: // else a write is its own sync
			other, mode = os.DevNull, os.O_RDWR
		case fault == diskIsFull:
			other, mode = "/dev/full", os.O_WRONLY // a read fails, instead of returning zeros
		}
		restore, err := replace(fd, path, other, mode)
		if err != nil {
			return err
		}
		defer restore()
	}
	return do()
}

// replace opens other in place of a descriptor of path. It leaves alone a descriptor that the store
// has closed meanwhile, and so does restore.
func replace(fd int, path, other string, mode int) (restore func(), err error) {
	leadsTo := func(path string) bool {
		now, _ := os.Readlink(filepath.Join(descriptors, strconv.Itoa(fd)))
		return now == path
	}
	substitute, err := os.OpenFile(other, mode, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return func() {}, nil
	} else if err != nil {
		return nil, err
	}
	defer substitute.Close()
	saved, _, failed := syscall.Syscall(syscall.SYS_FCNTL, uintptr(fd), syscall.F_DUPFD_CLOEXEC, 0)
	if failed != 0 {
		return func() {}, nil
	}
	if leadsTo(path) && int(substitute.Fd()) != fd {
		err = syscall.Dup3(int(substitute.Fd()), fd, syscall.O_CLOEXEC)
	}
	return func() {
		if leadsTo(other) {
			_ = syscall.Dup3(int(saved), fd, syscall.O_CLOEXEC) // else the store's Close fails
		}
		_ = syscall.Close(int(saved)) // it was only held
	}, err
}

// getOpenLock is F_OFD_GETLK of fcntl(2), which also reports the locks of the calling process.
const getOpenLock = 36

// hasRecordLock reports whether a file below dir has a lock of fcntl(2). Such a lock keeps out
// other processes only.
func hasRecordLock(dir string) (found bool) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return nil
		}
		if f, err := os.Open(path); err == nil {
			defer f.Close()
			lock := syscall.Flock_t{Type: syscall.F_RDLCK}
			err = syscall.FcntlFlock(f.Fd(), getOpenLock, &lock)
			found = found || err == nil && lock.Type != syscall.F_UNLCK
		}
		return nil
	})
	return found
}
