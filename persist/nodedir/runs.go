package nodedir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// runsFormat is the Format of Runs.
const runsFormat = 1

// Runs is a data directory's record of the incarnations of its node and of its peers. Earlier
// versions write only Format and Last, and drop the other fields. A missing field disables its
// check.
type Runs struct {
	Format int    `json:"format"`
	Last   uint32 `json:"last"` // the newest incarnation; it also rises while that writes entries

	Before uint32                  `json:"before,omitzero"` // the previous incarnation
	Disk   core.DiskID             `json:"disk,omitzero"`   // Identity.Disk of the same directory
	Heard  map[core.NodeID]PeerRun `json:"heard,omitempty"` // each peer's newest known incarnation
	Reach  *Reach                  `json:"reach,omitempty"` // nil: the store has no files here

	// Spans are the first and the last number of the last incarnations, oldest first. The directory
	// has never had a number between two spans. The last span ends at Last, whatever it says.
	Spans [][2]uint32 `json:"spans,omitempty"`

	// Written holds the last entries of the most recently written other groups, newest first.
	Written []Written `json:"written,omitempty"`
	// NeedsMarks says that an entry of Written counts only with its mark; see markPrefix. ReadRuns
	// omits the other entries, and clears this field.
	NeedsMarks bool `json:"needs_marks,omitzero"`

	// HasDigests says that the newest incarnation writes DigestsName. Earlier versions drop it.
	HasDigests bool `json:"has_digests,omitzero"`

	// Promise is how long the newest incarnation refuses votes for the sake of a leader's lease.
	Promise time.Duration `json:"promise_ns,omitzero"`

	// Dropped describes a damaged last write that a start has dropped, until an orderly stop.
	Dropped string `json:"dropped,omitempty"`

	// Older is the evidence that this directory is an older copy. The node does not start with it.
	Older core.OlderCopy `json:"older,omitzero"`
}

// maxSpans bounds Runs.Spans.
const maxSpans = 16

// NumberStep is what Runs.Last rises by while the node runs. A start adds 1 if the clock is behind,
// so a start on an older copy does not repeat the numbers of the lost incarnation.
const NumberStep = 2

// Begin makes number the newest incarnation.
func (r *Runs) Begin(number uint32) {
	spans := slices.Clone(r.Spans[max(len(r.Spans)-maxSpans+1, 0):])
	if n := len(spans); n > 0 && spans[n-1][0] <= r.Last {
		spans[n-1][1] = r.Last
	} else { // the earlier numbers are not known
		spans = [][2]uint32{{r.Last, r.Last}}
	}
	r.Before, r.Last, r.Spans = r.Last, number, append(spans, [2]uint32{number, number})
}

// HasHad reports whether the directory may have had an incarnation number. If a peer knows another
// one of the same disk, the directory is an older copy.
func (r Runs) HasHad(number uint32) bool {
	if len(r.Spans) == 0 {
		return number <= r.Last
	}
	if number <= r.Spans[0][0] {
		return true
	}
	for i, s := range r.Spans {
		if i == len(r.Spans)-1 {
			s[1] = r.Last
		}
		if s[0] <= number && number <= s[1] && (number-s[0])%NumberStep == 0 {
			return true
		}
	}
	return false
}

// PeerRun is an incarnation of a peer that this node has accepted messages from.
type PeerRun struct {
	Disk core.DiskID `json:"disk"`
	Run  uint32      `json:"run"`

	Reached uint32         `json:"reached,omitzero"` // the newest Runs.Last that it has reported
	Older   core.OlderCopy `json:"older,omitzero"`   // the evidence that Disk was set back since
}

// Newest returns the highest incarnation number that the directory of the peer has had.
func (p PeerRun) Newest() uint32 { return max(p.Run, p.Reached) }

// worth orders the peers that Runs.Write omits, the lowest first.
func (p PeerRun) worth() uint64 {
	if p.Older.Node != 0 {
		return 1<<32 + uint64(p.Newest())
	}
	return uint64(p.Newest())
}

// Reach is an entry that the log holds durably, unless it is compacted: the last committed one
// while the node runs, the very last one after it was closed.
type Reach struct {
	Term   core.Term  `json:"term"`
	Index  core.Index `json:"index"`
	Closed bool       `json:"closed,omitempty"`
}

// Write stores r durably in a data directory. If the file would be longer than earlier versions can
// read, it omits the peers with the oldest incarnations, and older copies last.
func (r Runs) Write(fsys vfs.FS, dir string) error {
	r.Format = runsFormat
	for {
		content, err := json.Marshal(r)
		if err != nil {
			return fmt.Errorf("encode incarnation: %w", err)
		}
		if content = fileOf(content); len(content) <= maxFile {
			return vfs.WriteFile(fsys, filepath.Join(dir, RunsName), content)
		}
		r.Heard = maps.Clone(r.Heard)
		oldest := core.NodeID(0)
		for id, h := range r.Heard {
			if o := r.Heard[oldest].worth(); oldest == 0 || h.worth() < o || h.worth() == o && id < oldest {
				oldest = id
			}
		}
		delete(r.Heard, oldest)
	}
}

// ReadRuns reads the incarnations of a data directory. The result is zero if the node never
// started. Errors: core.ErrCorrupt.
func ReadRuns(fsys vfs.FS, dir string) (Runs, error) {
	path := filepath.Join(dir, RunsName)
	var found Runs
	err := readJSON(fsys, path, &found)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Runs{}, nil
	case err != nil:
		return found, err
	case found.Format != runsFormat:
		return found, fmt.Errorf("%s: format %d, want %d: written by another version",
			path, found.Format, runsFormat)
	case found.Last == 0:
		return found, &core.CorruptError{Path: path, Offset: -1, Err: errors.New("a field is missing")}
	}
	return found.withoutUnmarked(fsys, dir)
}

// Compare checks that a log, whose store returned state, still holds the entry r.Reach. It returns
// what the log holds instead; empty: nothing is missing.
func (r Runs) Compare(store core.Store, state core.State) (found string, err error) {
	want := r.Reach
	switch {
	case want == nil:
		return "", nil
	case state.Last.Index < want.Index:
		return fmt.Sprintf("the log ends at %v", state.Last), nil
	case want.Index < state.Start.Index:
		return "", nil // compacted
	}
	term, err := store.Term(core.DefaultGroup, want.Index)
	if err != nil {
		return "", fmt.Errorf("read the log: %w", err)
	}
	if term != want.Term {
		return fmt.Sprintf("the log holds %v", core.Position{Term: term, Index: want.Index}), nil
	}
	return "", nil
}

// Missing returns the error for a log that lacks the entry r.Reach. found says what the log holds
// instead, and empty whether that is nothing.
func (r Runs) Missing(dir string, owner Identity, found string, empty bool) error {
	next := "bring the whole directory back, or, if it is lost: tidelock rejoin " + quote.Path(dir)
	if len(r.Heard) == 0 {
		next = OnlyVoter(dir, empty)
	}
	lost := core.Position{Term: r.Reach.Term, Index: r.Reach.Index}
	return Corrupt(fmt.Errorf("%s: %s, but %v was acknowledged: %s", filepath.Join(dir, owner.Store),
		found, lost, next))
}

// OnlyVoter returns the advice for the only voter of a group whose data directory is damaged, as no
// other node has the data. empty says whether the whole log is lost.
func OnlyVoter(dir string, empty bool) string {
	if empty {
		return "bring the whole directory back, or start over from a backup: tidelock restore"
	}
	return fmt.Sprintf("bring the whole directory back, or continue with what is left: tidelock "+
		"recover %s --plan", quote.Path(dir))
}
