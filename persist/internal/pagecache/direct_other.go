//go:build !linux

package pagecache

import "github.com/tidelock-raft/tidelock/persist/vfs"

// setDirect reports that reads cannot pass by the page cache.
func setDirect(vfs.File, bool) bool { return false }
