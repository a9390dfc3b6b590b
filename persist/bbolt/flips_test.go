package bbolt

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/keyed"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// closedStore returns the file of a closed store with several pages, and its content.
func closedStore(t *testing.T) ([]byte, image) {
	t.Helper()
	dir := t.TempDir()
	s := mustOpen(t, dir)
	for n := range 20 {
		mustWrite(t, s, update(n))
	}
	content := mustLook(t, s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return mustRead(t, filepath.Join(dir, fileName)), content
}

// writeFlipped writes file to path with one bit inverted, and returns what it has written.
func writeFlipped(t *testing.T, path string, file []byte, at, bit int) []byte {
	t.Helper()
	damaged := bytes.Clone(file)
	damaged[at] ^= 1 << bit
	if err := os.WriteFile(path, damaged, fileMode); err != nil {
		t.Fatal(err)
	}
	return damaged
}

// TestFlippedBitsAreFound damages bytes throughout the file of a closed store. Open must report the
// damage and not change the file, or the content must be unchanged. bbolt must not be the one to
// find the damage: see check.
func TestFlippedBitsAreFound(t *testing.T) {
	file, want := closedStore(t)
	dir := t.TempDir()
	path := filepath.Join(dir, fileName)
	found, used := 0, 0
	for at := 0; at < len(file); at += 1 + used*7%29 {
		if file[at] == 0 && at%16 > 0 {
			continue
		}
		used++
		damaged := writeFlipped(t, path, file, at, at%8)
		s, err := Open(dir, small())
		if err != nil {
			found++
			if !errors.Is(err, core.ErrCorrupt) || errors.Is(err, errPanic) {
				t.Fatalf("byte %d: got %v, want ErrCorrupt without a panic", at, err)
			}
			if !bytes.Equal(mustRead(t, path), damaged) {
				t.Fatalf("byte %d: Open changed the file", at)
			}
			continue
		}
		if got, err := look(s); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("byte %d: got %v, %v, want %v", at, got.State, err, want.State)
		}
		s.Close() // nothing was written
	}
	t.Logf("%d of %d damaged files were found", found, used)
	if found == 0 {
		t.Error("no damage was found")
	}
}

// TestDamagedBranchKeysAreFound flips each bit of the keys of a branch page. These keys have no
// checksum, and some of the flips keep them in order.
func TestDamagedBranchKeysAreFound(t *testing.T) {
	file, _ := closedStore(t)
	w := walk{file: bytes.NewReader(file)}
	root, err := w.meta()
	if err != nil {
		t.Fatal(err)
	}
	leaf := file[root*pageBytes+pageHeader:] // its only element is the bucket
	start := int(little.Uint64(leaf[int(little.Uint32(leaf[4:]))+len(bucketName):])) * pageBytes
	if flags := little.Uint16(file[start+8:]); flags != flagBranch {
		t.Fatalf("the root of the bucket has flags %#x, want a branch", flags)
	}
	path := filepath.Join(t.TempDir(), fileName)
	for i := range int(little.Uint16(file[start+10:])) {
		element := start + pageHeader + i*elementSize
		key := element + int(little.Uint32(file[element:]))
		for bit := range 8 * int(little.Uint32(file[element+4:])) {
			writeFlipped(t, path, file, key+bit/8, bit%8)
			var corrupt *core.CorruptError
			if err := check(path); !errors.As(err, &corrupt) || corrupt.Path != path {
				t.Fatalf("key %d, bit %d: got %v, want damage in %s", i, bit, err, path)
			}
		}
	}
}

// TestCheckAcceptsWhatBboltWrites checks a tree after each of many random transactions, which split
// and merge pages on three levels.
func TestCheckAcceptsWhatBboltWrites(t *testing.T) {
	path := filepath.Join(t.TempDir(), fileName)
	tr, err := openTree(vfs.OS(), path, small())
	if err != nil {
		t.Fatal(err)
	}
	defer tr.db.Close()
	tr.db.NoSync = true
	random := rand.New(rand.NewPCG(1, 2))
	key := func(n int) []byte { return append([]byte{byte(n >> 8), byte(n)}, make([]byte, 200)...) }
	for round := range 200 {
		err := tr.Commit(func(b keyed.Batch) error {
			lo := random.IntN(2000)
			err := b.DeleteRange(key(lo), key(lo+random.IntN(1<<random.IntN(12))))
			for n := random.IntN(200); n > 0 && err == nil; n-- {
				err = b.Put(key(random.IntN(2000)), make([]byte, random.IntN(1<<random.IntN(14))))
			}
			return err
		})
		if err = errors.Join(err, check(path)); err != nil {
			t.Fatalf("transaction %d: %v", round, err)
		}
	}
}
