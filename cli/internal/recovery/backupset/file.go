package backupset

import (
	"archive/tar"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

const (
	manifestName = "manifest.json"
	sumName      = manifestName + ".sha256"
	blockBytes   = 512 // of tar; two blocks of zeros end an archive

	// HeadBytes is what Begins needs.
	HeadBytes = len(manifestName) + 1
)

var errCut = errors.New("the file ends too early; tar extracts the backups that are complete")

// Begins reports whether a file with this beginning is a backup of a cluster.
func Begins(head []byte) bool { return bytes.HasPrefix(head, []byte(manifestName+"\x00")) }

// Write writes a file. copyTo writes the backup of a machine of the manifest.
func Write(w io.Writer, m Manifest, now time.Time, copyTo func(io.Writer, Machine) error) error {
	m.Version = FormatVersion
	if err := m.check(); err != nil {
		return err
	}
	manifest, err := json.Marshal(m)
	if err != nil {
		return err
	}
	manifest = append(manifest, '\n')
	out := tar.NewWriter(w)
	begin := func(name string, size int64) error {
		return out.WriteHeader(&tar.Header{Name: name, Size: size, Mode: 0o600, ModTime: now})
	}
	add := func(name string, data []byte) error {
		err := begin(name, int64(len(data)))
		if err == nil {
			_, err = out.Write(data)
		}
		return err
	}
	if err := cmp.Or(add(manifestName, manifest), add(sumName, sumOf(manifest))); err != nil {
		return err
	}
	for _, one := range m.Machines {
		if err = begin(one.member(), one.Bytes); err == nil {
			err = copyTo(out, one)
		}
		if err != nil {
			return err
		}
	}
	return out.Close()
}

func sumOf(manifest []byte) []byte {
	return fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(manifest), manifestName)
}

// Seek reads a file up to the backup of a machine, and returns that, unverified. Unlike Read, it
// also suits a pipe. The path is used in errors.
func Seek(file io.Reader, machine, path string) (io.Reader, error) {
	members, want := tar.NewReader(file), Machine{Name: machine}.member()
	for {
		switch head, err := members.Next(); {
		case err == io.EOF:
			return nil, fmt.Errorf("%s has no backup of machine %s", path, machine)
		case err != nil:
			return nil, &core.CorruptError{Path: path, Offset: -1, Err: err}
		case head.Name == want:
			return members, nil
		}
	}
}

// Set is a file whose manifest and structure were checked.
type Set struct {
	Manifest
	path    string
	file    io.ReaderAt
	offsets map[string]int64 // of the backups, by machine
}

// Open is Read for a file on disk, which the caller closes. It returns nil if that is not a regular
// file that Begins like a Set.
func Open(file *os.File, path string) (*Set, error) {
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, err
	}
	head := make([]byte, HeadBytes)
	if _, err := file.ReadAt(head, 0); err != nil && err != io.EOF {
		return nil, err
	}
	if !Begins(head) {
		return nil, nil
	}
	return Read(file, info.Size(), path)
}

// Read reads the manifest, and finds the backups without reading them. The path is used in errors.
// Errors: core.ErrCorrupt, ErrVersion, and those of the file.
func Read(file io.ReaderAt, size int64, path string) (*Set, error) {
	in := io.NewSectionReader(file, 0, size)
	s := scanner{in: in, members: tar.NewReader(in)}
	set := &Set{path: path, file: file, offsets: map[string]int64{}}
	err := s.scan(set)
	_, isOfFile := errors.AsType[*fs.PathError](err)
	switch {
	case err == nil:
		return set, nil
	case isOfFile || errors.Is(err, ErrVersion):
		return nil, fmt.Errorf("%s: %w", path, err)
	case err == io.EOF || err == io.ErrUnexpectedEOF:
		s.at, err = size, errCut
	}
	return nil, &core.CorruptError{Path: path, Offset: s.at, Err: err}
}

// scanner reads the members of an archive in order.
type scanner struct {
	in      *io.SectionReader
	members *tar.Reader
	at, end int64 // the offsets of the header that is read, and of the next one
}

func (s *scanner) scan(set *Set) error {
	manifest, err := s.content(manifestName, maxManifestBytes)
	if err != nil {
		return err
	}
	sum, err := s.content(sumName, blockBytes)
	if err != nil {
		return err
	}
	s.at = 0
	if !bytes.Equal(sum, sumOf(manifest)) {
		return errors.New("checksum mismatch in " + manifestName)
	}
	if set.Manifest, err = decodeManifest(manifest); err != nil {
		return fmt.Errorf("%s: %w", manifestName, err)
	}
	for _, m := range set.Machines {
		offset, size, err := s.next(m.member())
		if err != nil {
			return err
		}
		set.offsets[m.Name] = offset
		if size != m.Bytes {
			return fmt.Errorf("%s has %d bytes, want %d", m.member(), size, m.Bytes)
		}
	}
	s.at = s.end
	if s.in.Size()-s.end < 2*blockBytes {
		return io.EOF
	}
	if _, err := s.members.Next(); err != io.EOF {
		return cmp.Or(err, errors.New("the backup has a file that its manifest does not list"))
	}
	return nil
}

// next moves to the next member, which must have this name.
func (s *scanner) next(name string) (offset, size int64, _ error) {
	s.at = s.end
	h, err := s.members.Next()
	if err != nil {
		return 0, 0, err
	}
	if h.Name != name || h.Typeflag != tar.TypeReg {
		return 0, 0, fmt.Errorf("the backup has %.100q in place of the file %s", h.Name, name)
	}
	offset, _ = s.in.Seek(0, io.SeekCurrent) // it cannot fail, and tar.Reader does not read ahead
	if h.Size > s.in.Size()-offset {
		return 0, 0, io.EOF
	}
	s.end = offset + (h.Size+blockBytes-1)/blockBytes*blockBytes
	return offset, h.Size, nil
}

// content returns the next member.
func (s *scanner) content(name string, limit int64) ([]byte, error) {
	_, size, err := s.next(name)
	if err != nil {
		return nil, err
	}
	if size > limit {
		return nil, fmt.Errorf("%s has %d bytes, limit %d", name, size, limit)
	}
	return io.ReadAll(s.members)
}

// Backup returns the backup of a machine of the manifest, unverified.
func (s *Set) Backup(m Machine) io.Reader {
	return io.NewSectionReader(s.file, s.offsets[m.Name], m.Bytes)
}

// Verify copies the backup of a machine of the manifest to w, and checks its checksums and that it
// is the one that the manifest describes. Errors: those of backup.Reader and of w.
func (s *Set) Verify(m Machine, w io.Writer) (backup.Meta, error) {
	path := fmt.Sprintf("%s (%s)", s.path, m.member())
	body, err := backup.NewReader(io.TeeReader(s.Backup(m), w), path)
	if err != nil {
		return backup.Meta{}, err
	}
	if _, err := io.Copy(io.Discard, body); err != nil {
		return backup.Meta{}, err
	}
	meta := body.Meta()
	name := cmp.Or(meta.Name, core.DefaultMachine)
	if name != m.Name || meta.History.ID != m.History || meta.Snapshot.Index != m.Index {
		return meta, &core.CorruptError{Path: path, Offset: -1, Err: fmt.Errorf(
			"got machine %s at entry %d of history %v, want %s at %d of %v", name, meta.Snapshot.Index,
			meta.History.ID, m.Name, m.Index, m.History)}
	}
	return meta, nil
}
