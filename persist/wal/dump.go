package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// Report is the result of Verify.
type Report struct {
	Segments, Frames, Records int
	Bytes                     int64 // in frames
	Groups                    []core.GroupID
	Closed                    bool  // there is a proof of the last batch, so no batch is missing
	Unfinished                error // why the bytes after the end are not a batch; nil: there are none

	// Snapshot is the snapshot of the default group; its Size is zero if there is none.
	Snapshot core.SnapshotMeta
	// States holds the state of each of Groups.
	States []core.State
}

// Verify reads a log and checks every record. It changes nothing. Errors are those of Open, and
// damage that Open reads past: only with such an error does the report have Groups. The log
// must not be open for writing.
func Verify(fsys vfs.FS, dir string) (Report, error) {
	return inspect(fsys, dir, nil)
}

// Dump writes a line for each segment, frame and record of a log to w, up to the first damage.
// Errors are those of Verify and w.
func Dump(w io.Writer, fsys vfs.FS, dir string) error {
	report, err := inspect(fsys, dir, func(s *segment, off int64, f frame, body []byte) error {
		return dumpFrame(w, s, off, f, body)
	})
	if err == nil && report.Unfinished != nil {
		_, err = quote.Fprintf(w, "end: %v\n", report.Unfinished)
	}
	return err
}

func inspect(fsys vfs.FS, dir string, visit func(*segment, int64, frame, []byte) error,
) (Report, error) {
	list, err := numbers(fsys, dir)
	if err != nil {
		return Report{}, err
	}
	var report Report
	r := recovery{visit: func(s *segment, off int64, f frame, body []byte) error {
		report.Frames++
		report.Records += int(f.records)
		report.Bytes += frameRoom(int64(f.length))
		if visit == nil {
			return nil
		}
		return visit(s, off, f, body)
	}}
	r.tolerates = visit == nil
	if err = r.run(fsys.Open, dir, list); err == nil {
		report.Segments = len(r.segments)
		report.Groups = r.ids()
		if g := r.groups[core.DefaultGroup]; g != nil {
			report.Snapshot = g.Snapshot
		}
		for _, id := range report.Groups {
			report.States = append(report.States, r.groups[id].State)
		}
		report.Closed = r.proved > 0
		report.Unfinished, err = r.cause, cmp.Or(r.found...)
	}
	closeFiles(append(r.segments, r.next))
	return report, err
}

func dumpFrame(w io.Writer, s *segment, off int64, f frame, body []byte) error {
	var errs []error
	line := func(format string, args ...any) {
		_, err := quote.Fprintf(w, format+"\n", args...)
		errs = append(errs, err)
	}
	if off == firstFrame {
		line("segment %s log=%016x salt=%016x bytes=%d", s.path, s.log, s.salt, s.size)
	}
	line("  %08x frame %d %v bytes=%d records=%d sum=%08x",
		off, f.sequence, f.kind, f.length, f.records, f.head)
	for off += frameHeader; len(body) > 0; {
		r, rest, err := parseRecord(body)
		if err == nil {
			err = r.check()
		}
		if err != nil {
			return s.corrupt(off, err)
		}
		line("    %08x %v group=%d %s", off, r.kind, r.group, r.describe())
		off, body = off+int64(r.slot.length), rest
	}
	return errors.Join(errs...)
}

// describe prints the payload of a record that has been checked.
func (r *record) describe() string {
	switch r.kind {
	case recordEntry, recordMoved:
		e := r.entry()
		return fmt.Sprintf("%v %v time=%d data=%s", e.Position, e.Kind, e.Time, preview(e.Data))
	case recordHard:
		return describeHard(r.hard())
	case recordCompact:
		at := core.Position{Index: core.Index(r.word(0)), Term: core.Term(r.word(1))}
		return "up to " + at.String()
	case recordGroup:
		st, err := r.state()
		return fmt.Sprintf("%s start=%v last=%v snapshot=%s",
			describeHard(st.Hard), st.Start, st.Last, describeMeta(st.Snapshot, err))
	case recordInstall, recordSnapshot:
		return describeMeta(r.snapshot())
	}
	return ""
}

func describeHard(h core.HardState) string {
	return fmt.Sprintf("term=%d vote=%d commit=%d", h.Term, h.Vote, h.Commit)
}

func describeMeta(m core.SnapshotMeta, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%v time=%d bytes=%d checksum=%016x %v",
		m.Position, m.Time, m.Size, m.Checksum, m.Membership)
}

// previewBytes bounds the data of an entry in the output.
const previewBytes = 32

func preview(data []byte) string {
	if len(data) <= previewBytes {
		return fmt.Sprintf("%q", data)
	}
	return fmt.Sprintf("%q… (%d bytes)", data[:previewBytes], len(data))
}
