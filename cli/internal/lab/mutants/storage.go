package main

// storage breaks the path from the algorithm to the disk.
var storage = []Mutant{
	{
		Name: "messages are sent before the write that they depend on", File: "core/node/disk.go",
		Old: "\tout.AfterWrite.Move(&d.gathering.after)\n",
		New: "\td.handler.send(&out.AfterWrite)\n\tout.AfterWrite.Reset()\n",
	}, {
		Name: "a failed write is treated as successful", File: "core/node/disk.go",
		Old: "\tif err != nil {\n\t\th.fail(fmt.Errorf(\"write to store: %w\", err))\n\t}\n",
		New: "\tif err != nil {\n\t\th.config.Log.Warn(fmt.Sprint(err))\n\t}\n",
	}, {
		Name: "the log is not synced", File: "persist/wal/write.go",
		Old: "\tif err := l.syncer.sync(s.file); err != nil {\n\t\ts.revoke(off)\n",
		New: "\tif err := error(nil); err != nil {\n\t\ts.revoke(off)\n",
	}, {
		Name: "the directory is not synced after a segment is created", File: "persist/wal/segment.go",
		Old: "err = syncError(fsys.SyncDir(dir))",
		New: "err = nil",
	}, {
		Name: "recovery takes every fifth batch for the end of the log", File: "persist/wal/recover.go",
		Old: "if errors.Is(err, errBroken) {",
		New: "if errors.Is(err, errBroken) || err == nil && f.sequence%5 == 0 {",
	}, {
		Name: "a start trusts what a failed sync has left in the page cache",
		File: "persist/internal/pagecache/pagecache.go", Package: "persist/wal",
		Test: "TestFailedSyncOfAStart",
		Old:  "err = e.Evict()",
		New:  "_ = e",
	}, {
		Name: "a start of pebble trusts a marker whose name is not synced",
		File: "persist/pebble/create.go", Package: "persist/pebble",
		Test: "TestStartOrdersItsNames",
		Old:  "if err := t.files.syncDir(t.dir); err != nil {",
		New:  "if err := error(nil); err != nil {",
	}, {
		Name: "the body of a snapshot is not synced", File: "persist/snapfile/writer.go",
		Old: "if err := w.file.Sync(); err != nil {",
		New: "if err := error(nil); err != nil {",
	},
}
