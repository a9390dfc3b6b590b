package vfs

// Tracker is an FS that can detect that another process has removed a file in use.
type Tracker interface {
	FS

	// Tracked returns a view of the file system that tracks the files that are used through it. The
	// caller must remove and rename them through that view only: any other removal counts as damage.
	Tracked() FS
}

// Tracked returns the tracked view of a Tracker, or else fsys.
func Tracked(fsys FS) FS {
	if t, ok := fsys.(Tracker); ok {
		return t.Tracked()
	}
	return fsys
}
