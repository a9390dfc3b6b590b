package backupurl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// Body reads the body of a backup in a bucket.
type Body struct {
	*backup.Reader
	io.Closer
}

// OpenBody opens a backup, and reads its description.
func OpenBody(ctx context.Context, bucket archive.Bucket, name string) (Body, error) {
	where := bucket.String() + "/" + name
	file, err := bucket.Get(ctx, name)
	if err != nil {
		return Body{}, fmt.Errorf("read %s: %w", where, err)
	}
	r, err := backup.NewReader(file, where)
	if err != nil {
		return Body{}, errors.Join(err, file.Close())
	}
	return Body{r, file}, nil
}

// ReadMeta returns the description of a backup.
func ReadMeta(ctx context.Context, bucket archive.Bucket, name string) (backup.Meta, error) {
	body, err := OpenBody(ctx, bucket, name)
	if err != nil {
		return backup.Meta{}, err
	}
	return body.Meta(), body.Close()
}

// HasLog reports whether a bucket from Parse has an archived log beside its backups.
func HasLog(ctx context.Context, bucket archive.Bucket) (found bool, _ error) {
	log := bucket.(archive.Folders).Folder("log")
	err := log.List(ctx, func(name string, _ int64) error {
		found = found || strings.HasSuffix(name, ".run")
		return nil
	})
	if err == nil && !found { // the markers may be missing
		err = log.(archive.FolderLister).ListFolders(ctx, func(string) error {
			found = true
			return nil
		})
	}
	if err != nil {
		return false, fmt.Errorf("list %s: %w", bucket, err)
	}
	return found, nil
}

// WarnOfLog is for a URL that names a backup in a bucket. It reports whether there is an archived
// log, and says that this is left out. Whoever may only read that file gets no error.
func WarnOfLog(ctx context.Context, w io.Writer, bucket archive.Bucket) (bool, error) {
	found, err := HasLog(ctx, bucket)
	if found {
		fmt.Fprintln(w, "warning: the URL names a backup, so the writes in the archived log are left "+
			"out; add --at latest for them")
	}
	return found, StoreFailure(err)
}

// RootOf returns the schedule of the default machine, if one from Parse is that of the Folder of a
// machine, and otherwise s.
func RootOf(s archive.Schedule, machine string) archive.Schedule {
	if !isFolderOf(s.Bucket, machine) {
		return s
	}
	root, _, err := Parse(OfFile(s, path.Join("..", "..")), os.Getenv)
	if err != nil {
		return s
	}
	return root
}

func isFolderOf(bucket archive.Bucket, machine string) bool {
	return machine != "" && strings.HasSuffix(filepath.ToSlash(bucket.String()), "/"+folderOf(machine))
}
