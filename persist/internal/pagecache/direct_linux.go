package pagecache

import (
	"golang.org/x/sys/unix"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// setDirect sets or clears O_DIRECT, and reports whether that has succeeded.
func setDirect(f vfs.File, isOn bool) bool {
	host, ok := f.(hostFile)
	if !ok {
		return false
	}
	flags, err := unix.FcntlInt(host.Fd(), unix.F_GETFL, 0)
	if err != nil {
		return false
	}
	flags &^= unix.O_DIRECT
	if isOn {
		flags |= unix.O_DIRECT
	}
	_, err = unix.FcntlInt(host.Fd(), unix.F_SETFL, flags)
	return err == nil
}
