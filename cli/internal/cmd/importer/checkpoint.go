package importer

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

const (
	checkpointSuffix = ".import"
	lockSuffix       = ".lock" // after the name of the checkpoint
	maxCheckpoint    = 1 << 20 // bytes
)

// checkpoint says how far an import has come. Its file is JSON.
//
// Invariants:
//  1. The rows before Next are done, except those in Refused, which is ascending.
//  2. Sum is the sum of call.sum of the rows that are done.
//  3. No batch with a number beyond Batch was sent, and Batch itself only if Pending is set.
type checkpoint struct {
	ID      string   `json:"import"` // random; with Batch, the key of a batch
	Origin  origin   `json:"origin"`
	Batch   int64    `json:"batch"`
	Next    int64    `json:"next_row"`
	Refused []int64  `json:"refused_rows,omitempty"` // rows to send again
	LeftOut int64    `json:"left_out,omitempty"`     // refused rows that count as done
	Sum     uint64   `json:"sum,string"`
	Pending *pending `json:"pending,omitempty"`
}

// origin is what the keys of batches belong to. A field that the user may not read is empty.
type origin struct {
	History string `json:"history,omitempty"`
	User    string `json:"user,omitempty"`
	Machine string `json:"machine,omitempty"` // empty: the default one
	// Born differs between two users of one name; see access.Identity.
	Born core.Index `json:"born,omitempty"`
}

// pending is a batch whose outcome is not known. It has the first rows that are not done.
type pending struct {
	Rows int       `json:"rows"`
	Sum  uint64    `json:"sum,string"`
	Sent time.Time `json:"sent"` // when it was first sent; zero if its key belongs to another user
}

func (at *checkpoint) isDone(row int64) bool {
	_, isRefused := slices.BinarySearch(at.Refused, row)
	return row < at.Next && !isRefused
}

// done returns the number of rows that are done.
func (at *checkpoint) done() int64 { return at.Next - int64(len(at.Refused)) }

// record records that a call was answered. Unless it is done, it is to be sent again.
func (at *checkpoint) record(c call, isDone bool) {
	i, wasRefused := slices.BinarySearch(at.Refused, c.row)
	switch at.Next = max(at.Next, c.row+1); {
	case isDone && wasRefused:
		at.Refused = slices.Delete(at.Refused, i, i+1)
	case !isDone && !wasRefused:
		at.Refused = slices.Insert(at.Refused, i, c.row)
	}
	if isDone {
		at.Sum += c.sum()
	}
}

// lock keeps other imports from the checkpoint, if the import has one, until unlock is called. The
// lock is a file of its own, since the checkpoint is replaced for each batch.
func (o options) lock() (unlock func(), err error) {
	if o.checkpoint == "" {
		return func() {}, nil
	}
	path := o.checkpoint + lockSuffix
	held, err := vfs.OS().Lock(path)
	if err == nil && !isAt(held, path) { // an import has just ended, and removed it
		err = errors.Join(vfs.ErrLocked, held.Close())
	}
	if errors.Is(err, vfs.ErrLocked) {
		return nil, exit.Usagef("another import uses %s, and may be suspended; let it finish, or end it "+
			"and add --resume", o.checkpoint)
	} else if err != nil {
		return nil, fmt.Errorf("lock checkpoint (see --checkpoint): %w", err)
	}
	return func() {
		stays := os.Remove(path) // Windows removes no open file
		_ = held.Close()
		if stays != nil {
			_ = os.Remove(path) // one that is left does no harm
		}
	}, nil
}

// isAt reports whether a path still names an open file.
func isAt(open io.Closer, path string) bool {
	file, ok := open.(*os.File)
	if !ok {
		return true
	}
	a, errA := file.Stat()
	b, errB := os.Stat(path)
	return errA == nil && errB == nil && os.SameFile(a, b)
}

// load returns the checkpoint to resume from, or nil for a new import.
func (o options) load() (*checkpoint, error) {
	if o.checkpoint == "" {
		return nil, nil
	}
	at, err := readCheckpoint(o.checkpoint)
	switch isNew := errors.Is(err, fs.ErrNotExist); {
	case isNew && o.resume:
		return nil, exit.Usagef("--resume: there is no %s; the import has finished, or has sent nothing",
			o.checkpoint)
	case err != nil && !isNew:
		return nil, exit.Mark(err, exit.ErrUsage)
	case !isNew && !o.resume:
		return nil, exit.Usagef("an import of this file has not finished; continue it with --resume, or "+
			"remove %s to begin again", o.checkpoint)
	}
	return at, nil
}

// begin checks that the result of load belongs to this cluster and user. If that is nil, it returns
// the checkpoint of a new import.
func (o options) begin(ctx context.Context, at *checkpoint) (*checkpoint, error) {
	if o.checkpoint == "" {
		return &checkpoint{ID: rand.Text()}, nil
	}
	now, err := o.origin(ctx)
	switch {
	case err != nil:
		return nil, err
	case at == nil:
		return &checkpoint{ID: rand.Text(), Origin: now}, nil
	case now.Machine != at.Origin.Machine:
		return nil, exit.Usagef("%s belongs to an import into the machine %s; remove it to begin again",
			o.checkpoint, cmp.Or(at.Origin.Machine, core.DefaultMachine))
	case now.History != at.Origin.History && now.History != "" && at.Origin.History != "":
		return nil, exit.Usagef("%s belongs to another cluster, or this one was restored since; remove "+
			"it to begin again", o.checkpoint)
	case now.User != at.Origin.User && at.Pending != nil && o.unknown == "":
		return nil, exit.Usagef("the import was started by the user %q, not %q; only that user can "+
			"learn the outcome of its last batch; without that user, add --unknown again or "+
			"--unknown skip", at.Origin.User, now.User)
	}
	if at.Pending != nil && (now.User != at.Origin.User || now.Born != at.Origin.Born) {
		at.Pending.Sent = time.Time{}
	}
	at.Origin.User, at.Origin.Born = now.User, now.Born // the owner of the next keys
	return at, nil
}

// origin asks for the history of the cluster and the name of the user.
func (o options) origin(ctx context.Context) (from origin, err error) {
	s, err := o.Open()
	if err != nil {
		return from, err
	}
	defer s.Close()
	status, err := s.Status(ctx)
	if err != nil && !core.IsDenied(err) {
		return from, err
	}
	from.Machine = o.OnMachine
	if status.History != nil {
		from.History = fmt.Sprint(status.History.ID)
	}
	if err == nil && !status.Access {
		return from, nil
	}
	who, err := o.Identity(ctx)
	from.User, from.Born = who.User, who.Born
	return from, err
}

func readCheckpoint(path string) (*checkpoint, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	at := new(checkpoint)
	decoder := json.NewDecoder(io.LimitReader(file, maxCheckpoint))
	decoder.DisallowUnknownFields()
	if decoder.Decode(at) != nil || at.ID == "" || !slices.IsSorted(at.Refused) ||
		at.Pending != nil && (at.Pending.Rows < 1 || at.Pending.Rows > batch.MaxItems) {
		return nil, fmt.Errorf("%s is not an import checkpoint; name another with --checkpoint", path)
	}
	return at, nil
}

// save writes the checkpoint, if the import has one.
func (o options) save(at *checkpoint) error {
	if o.checkpoint == "" {
		return nil
	}
	err := files.Replace(o.checkpoint, func(w io.Writer) error {
		return json.NewEncoder(w).Encode(at)
	})
	if err != nil {
		return fmt.Errorf("save checkpoint (see --checkpoint): %w", err)
	}
	return nil
}

// forget removes the checkpoint, if the import has one.
func (o options) forget() error {
	if err := os.Remove(o.checkpoint); o.checkpoint != "" && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
