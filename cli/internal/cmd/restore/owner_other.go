//go:build !unix

package restore

import (
	"io/fs"
	"os"
)

func ownerOf(fs.FileInfo) int { return os.Geteuid() }
