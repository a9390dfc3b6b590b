package wal

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
)

// options are the options of the plugin. The rest of Config is for tests.
type options struct {
	Segment   plugins.Bytes `help:"size of a segment file" default:"64MiB"`
	MaxRecord plugins.Bytes `help:"maximum size of an entry" default:"64MiB"`

	BlockingSync bool `help:"call fdatasync directly, not through io_submit of Linux"`
}

// Validate checks the options; package plugins calls it.
func (o *options) Validate() error {
	if o.Segment < minSegmentBytes || o.Segment > maxSegmentBytes {
		return fmt.Errorf("segment is %v, want %v to %v", o.Segment,
			plugins.Bytes(minSegmentBytes), plugins.Bytes(maxSegmentBytes))
	}
	if o.MaxRecord < 1 || o.MaxRecord > maxFrameBytes/2 {
		return fmt.Errorf("max-record is %v, want 1 to %v", o.MaxRecord,
			plugins.Bytes(maxFrameBytes/2))
	}
	return nil
}

func init() {
	plugins.RegisterStore("wal", func(e plugins.Env, o options) (core.Store, error) {
		return Open(vfs.Tracked(e.FS), e.Dir, Config{
			SegmentBytes: int64(o.Segment), MaxRecordBytes: int(o.MaxRecord), Logger: e.Log,
			BlockingSync: o.BlockingSync,
		})
	})
}
