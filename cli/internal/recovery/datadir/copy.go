package datadir

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// newSuffix ends the name of a directory until it is complete.
const newSuffix = ".new"

// openCopy copies the files of a store at path, and opens the copy: opening a store may write to
// it.
func (d *Data) openCopy(
	ctx context.Context, owner nodedir.Identity, path string,
) (core.Store, error) {
	dir := filepath.Join(d.scratch, owner.Store+".copy")
	err := fs.WalkDir(dataFS{os.DirFS(path)}, ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir():
			return os.MkdirAll(filepath.Join(dir, name), 0o700)
		case !e.Type().IsRegular():
			return &fs.PathError{Op: "open", Path: name, Err: fs.ErrInvalid}
		}
		return copySparse(ctx, filepath.Join(dir, name), filepath.Join(path, name))
	})
	if err != nil {
		return nil, fmt.Errorf("copy %s: %w", path, err)
	}
	opened, err := d.stores.open(owner, owner.Store, dir)
	if err != nil {
		return nil, &originalError{nodedir.Damaged(err, path), dir, path}
	}
	return opened, nil
}

const (
	sparseBlockBytes = 64 << 10 // the unit in which copySparse leaves out zeros
	linuxSeekData    = 3        // SEEK_DATA
)

// copySparse copies a file, and leaves holes in place of its holes and its blocks of zeros.
func copySparse(ctx context.Context, to, from string) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close() // it is only read
	info, err := in.Stat()
	if err != nil {
		return err
	}
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = closeAll(err, out) }()
	buf, zeros, size := make([]byte, sparseBlockBytes), make([]byte, sparseBlockBytes), info.Size()
	for at := nextData(in, 0, size); at < size; at = nextData(in, at+sparseBlockBytes, size) {
		block := buf[:min(sparseBlockBytes, size-at)]
		if _, err = in.ReadAt(block, at); err == nil && !bytes.HasPrefix(zeros, block) {
			_, err = out.WriteAt(block, at)
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	return out.Truncate(size)
}

// nextData skips the hole at an offset of a file, if the system reports one.
func nextData(file *os.File, at, size int64) int64 {
	if runtime.GOOS != "linux" {
		return at
	}
	next, err := file.Seek(at, linuxSeekData)
	if errors.Is(err, syscall.ENXIO) { // no data follow
		return size
	}
	return max(at, next)
}

// copyPattern matches the temporary directories with copies of the store of a data directory.
func copyPattern(dir string) string {
	path, _ := filepath.Abs(dir) // without a working directory, dir cannot be opened either
	return fmt.Sprintf("tidelock-%.8x-*", sha256.Sum256([]byte(path)))
}

// removeCopies removes the copies that killed commands have left. The caller holds the lock of the
// data directory, so no command uses one.
func removeCopies(dir string) {
	names, _ := fs.Glob(os.DirFS(os.TempDir()), copyPattern(dir)) // the pattern is valid
	for _, name := range names {
		_ = os.RemoveAll(filepath.Join(os.TempDir(), name)) // another user may own the copy
	}
}

// dataFS is a file system without the files that the operating system creates by itself, which the
// user may not be allowed to read.
type dataFS struct{ fs.FS }

// ReadDir implements fs.ReadDirFS.
func (d dataFS) ReadDir(name string) ([]fs.DirEntry, error) {
	found, err := fs.ReadDir(d.FS, name)
	found = slices.DeleteFunc(found, func(e fs.DirEntry) bool { return vfs.IsIncidental(e.Name()) })
	return found, err
}

// checkEmpty checks that a directory is missing or empty; see firstFile. Errors: exit.ErrUsage.
func checkEmpty(dir string) error {
	name, err := firstFile(dir)
	if err != nil {
		return fmt.Errorf("read the target: %w", err)
	}
	if name != "" {
		return exit.Usagef("%s is not empty: it holds %s. If it is not needed, move it out of the "+
			"data path", dir, name)
	}
	return nil
}

// firstFile returns the name of a file, or of a directory with files, in a directory. It ignores
// the lock, and files that the system creates by itself (see vfs.IsIncidental).
func firstFile(dir string) (name string, err error) {
	found, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	for _, f := range found {
		path := filepath.Join(dir, f.Name())
		if f.Name() == "lock" || vfs.IsIncidental(f.Name()) {
			continue
		}
		if !f.IsDir() {
			return f.Name(), nil
		}
		if inner, err := firstFile(path); err != nil || inner != "" {
			return f.Name(), err
		}
	}
	return "", nil
}

// copyFile copies a file, and syncs the copy.
func copyFile(to, from string) error {
	in, err := vfs.OS().Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	size, err := in.Size()
	if err != nil {
		return err
	}
	out, err := vfs.OS().Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.NewOffsetWriter(out, 0), io.NewSectionReader(in, 0, size))
	if err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}
