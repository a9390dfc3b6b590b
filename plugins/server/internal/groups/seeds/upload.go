package seeds

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
)

const (
	maxUploads     = 4        // at a node
	maxPieceBytes  = 1 << 20  // of one request
	maxUploadBytes = 64 << 30 // of one backup

	uploadSuffix = ".upload"
)

// upload is a backup that is being received.
type upload struct {
	user    string
	size    int64
	last    int64 // the offset of the last piece
	began   time.Time
	touched time.Time
	readers int // it neither grows nor expires while it is read
}

// Upload stores a piece of a backup. Pieces come in order, from one user; the last may be repeated.
// Errors: *core.Failure.
func (k *Keeper) Upload(user string, stream uint64, offset int64, data []byte) error {
	k.uploadMu.Lock()
	defer k.uploadMu.Unlock()
	u := k.uploads[stream]
	switch {
	case len(data) == 0 || len(data) > maxPieceBytes:
		return answer.Refusal(directory.CodeInvalid, "a piece has 1 to %d bytes, got %d", maxPieceBytes,
			len(data))
	case u == nil && offset != 0, u != nil && u.user != user:
		return errNoUpload()
	case u == nil:
		if err := k.makePlace(user, stream); err != nil {
			return err
		}
		u = &upload{user: user, began: time.Now()}
		k.uploads[stream] = u
	case offset == u.last && offset+int64(len(data)) == u.size:
		return nil
	case offset != u.size || u.readers > 0:
		return answer.Refusal(directory.CodeInvalid,
			"a piece at offset %d does not continue the %d bytes of the upload",
			offset, u.size)
	}
	if err := k.append(stream, u, data); err != nil {
		return answer.Refusal(directory.CodeInvalid, "store the backup: %v",
			errors.Join(err, k.remove(stream)))
	}
	return nil
}

func errNoUpload() error {
	return answer.Refusal(directory.CodeNotFound,
		"this node has no such upload: it was restarted, the pieces went to another, none "+
			"came for %v, or a later upload needed the space; restore again", patience)
}

// makePlace makes sure that there are fewer than maxUploads. The caller holds uploadMu.
func (k *Keeper) makePlace(user string, stream uint64) error {
	if len(k.uploads) < maxUploads {
		return nil
	}
	switch hasYielded, err := k.yieldUpload(stream, user, time.Now().Add(-placeTime)); {
	case err != nil:
		return answer.Refusal(directory.CodeInvalid, "remove an abandoned upload: %v", err)
	case !hasYielded:
		return answer.Refusal(directory.CodePending,
			"a node accepts %d uploads at a time; an abandoned one yields its place after %v",
			maxUploads, silentTime)
	}
	return nil
}

// makeRoom makes sure that the disk has room for n more bytes of an upload. The caller holds
// uploadMu.
func (k *Keeper) makeRoom(stream uint64, u *upload, n int64) error {
	for {
		needed := 2 * n // each upload also becomes a snapshot
		for _, other := range k.uploads {
			needed += other.size
		}
		free, isKnown := k.config.FreeBytes()
		if !isKnown || free >= needed {
			return nil
		}
		hasYielded, err := k.yieldSeeds(needed)
		if !hasYielded {
			hasYielded, err = k.yieldUpload(stream, u.user, u.began)
		}
		if err != nil {
			return err
		}
		if !hasYielded {
			return fmt.Errorf("the disk of the node has %d bytes free beyond its reserve, want %d; free "+
				"some space, or restore through another node", free, needed)
		}
	}
}

// append adds a piece to an upload. The caller holds uploadMu.
func (k *Keeper) append(stream uint64, u *upload, data []byte) error {
	if u.size+int64(len(data)) > maxUploadBytes {
		return fmt.Errorf("the backup is larger than the limit of %d bytes for an upload",
			int64(maxUploadBytes))
	}
	if err := k.makeRoom(stream, u, int64(len(data))); err != nil {
		return err
	}
	if err := vfs.OS().MkdirAll(k.config.Dir); err != nil {
		return err
	}
	file, err := os.OpenFile(k.pathOf(stream), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(data, u.size)
	u.last, u.size, u.touched = u.size, u.size+int64(len(data)), time.Now()
	return errors.Join(err, file.Close())
}

// openUpload opens an upload. It stays until release is called.
func (k *Keeper) openUpload(user string, stream uint64) (_ *os.File, release func(), _ error) {
	k.uploadMu.Lock()
	defer k.uploadMu.Unlock()
	u := k.uploads[stream]
	if u == nil || u.user != user {
		return nil, nil, errNoUpload()
	}
	file, err := os.Open(k.pathOf(stream))
	if err != nil {
		return nil, nil, err
	}
	u.readers++
	return file, func() {
		_ = file.Close() // it was only read
		k.uploadMu.Lock()
		defer k.uploadMu.Unlock()
		u.readers, u.touched = u.readers-1, time.Now()
	}, nil
}

// EndUpload removes an upload of a user, if there is one that is not being read.
func (k *Keeper) EndUpload(user string, stream uint64) error {
	k.uploadMu.Lock()
	defer k.uploadMu.Unlock()
	if u := k.uploads[stream]; u == nil || u.user != user || u.readers > 0 {
		return nil
	}
	return k.remove(stream)
}

func (k *Keeper) expireUploads() (errs error) {
	if !k.uploadMu.TryLock() { // a piece may wait for the disk
		return nil
	}
	defer k.uploadMu.Unlock()
	for stream, u := range k.uploads {
		if u.readers == 0 && time.Since(u.touched) > patience {
			errs = errors.Join(errs, k.remove(stream))
		}
	}
	return errs
}

// remove removes an upload. The caller holds uploadMu.
func (k *Keeper) remove(stream uint64) error {
	delete(k.uploads, stream)
	return os.RemoveAll(k.pathOf(stream))
}

func (k *Keeper) pathOf(stream uint64) string {
	return filepath.Join(k.config.Dir, fmt.Sprint(stream, uploadSuffix))
}
