package datadir

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestCopyHasTheBytesOfAFileButNoSpaceForItsZeros(t *testing.T) {
	const size = 16<<20 + 5
	from, to := filepath.Join(t.TempDir(), "from"), filepath.Join(t.TempDir(), "to")
	file := must(os.Create(from))
	must(file.WriteAt(make([]byte, 2<<20), 0))
	must(file.WriteAt(bytes.Repeat([]byte("data"), sparseBlockBytes/2), 8<<20+3))
	if err := errors.Join(file.Truncate(size), file.Close()); err != nil {
		t.Fatal(err)
	}
	if err := copySparse(t.Context(), to, from); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(must(os.ReadFile(to)), must(os.ReadFile(from))) {
		t.Error("the copy differs")
	}
	if got := must(os.Stat(to)).Sys().(*syscall.Stat_t).Blocks * 512; got > 1<<20 {
		t.Errorf("the copy takes %d bytes, want at most 1 MiB", got)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := copySparse(ctx, to+"2", from); !errors.Is(err, context.Canceled) {
		t.Errorf("after an interruption: got %v, want %v", err, context.Canceled)
	}
}

func TestLockRemovesOnlyTheLeftCopiesOfItsDirectory(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", t.TempDir())
	left := must(os.MkdirTemp("", copyPattern(dir)))
	kept := must(os.MkdirTemp("", copyPattern(other)))
	write(t, filepath.Join(left, "log"), "entries")
	defer must(Lock(dir)).Close()
	if _, err := os.Stat(left); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the copy of a killed command: got %v, want %v", err, os.ErrNotExist)
	}
	if _, err := os.Stat(kept); err != nil {
		t.Errorf("the copy of another directory: %v", err)
	}
}
