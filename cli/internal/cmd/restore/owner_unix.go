//go:build unix

package restore

import (
	"io/fs"
	"syscall"
)

// ownerOf returns the user of a file, as os.Geteuid does that of the process.
func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }
