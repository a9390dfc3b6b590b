package scripting

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// magic begins every snapshot.
const magic = "TLOCKLUA"

const (
	librariesFollow = 1 << 31 // in a version of the language: the script has libraries
	maxLibraryList  = 8 << 10 // bytes
)

// appendHead appends what stands before the collections in a snapshot:
//
//	0   "TLOCKLUA"
//	8   version of the language   4 bytes, little endian, as all below: the newest of the scripts
//	12  count of scripts          4, at most 1 + MaxPast; zero: there is none yet
//	    for each, the one that runs first, then back in time
//	      index                   8, of the entry that installed it
//	      version                 4
//	      version of the language 4, only if the newest is not OldestLanguage; plus librariesFollow
//	      length of the text      4, at most bundle.MaxSource
//	      the text
//	      length of its libraries 4, only with librariesFollow; at most maxLibraryList
//	      its libraries           see names.AppendLibraries
//	    the collections           see state.View.WriteTo
func (i *installedScript) appendHead(dst []byte) []byte {
	var all []scriptVersion
	if i.program != nil {
		all = append([]scriptVersion{i.asVersion()}, i.previous...)
	}
	newest := uint32(OldestLanguage)
	for _, e := range all {
		newest = max(newest, e.language)
	}
	dst = binary.LittleEndian.AppendUint32(append(dst, magic...), newest)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(all)))
	for _, e := range all {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(e.index))
		dst = binary.LittleEndian.AppendUint32(dst, uint32(e.version))
		if e.libraries != nil {
			e.language |= librariesFollow
		}
		if newest > OldestLanguage {
			dst = binary.LittleEndian.AppendUint32(dst, e.language)
		}
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(e.text)))
		dst = append(dst, e.text...)
		if e.libraries != nil {
			list := names.AppendLibraries(nil, e.libraries)
			dst = append(binary.LittleEndian.AppendUint32(dst, uint32(len(list))), list...)
		}
	}
	return dst
}

// Snapshot freezes the state in constant time; see core.StateMachine.
func (m *Machine) Snapshot() (core.Snapshot, error) {
	return &snapshot{m.installed.Load().head, m.space.View(), m.effects.Space().View(), m.limit}, nil
}

type snapshot struct {
	head []byte
	*state.View
	effects *state.View
	limit   sizeLimit
}

// Release lets go of the state.
func (s *snapshot) Release() {
	s.View.Release()
	s.effects.Release()
}

// WriteTo writes head, collections, effects, and the size limit.
func (s *snapshot) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(s.head)
	if err != nil {
		return int64(n), err
	}
	rest, err := s.View.WriteTo(w)
	if err != nil {
		return int64(n) + rest, err
	}
	last, err := s.effects.WriteTo(w)
	rest += int64(n) + last
	if err != nil || s.limit.bytes == 0 {
		return rest, err
	}
	n, err = w.Write(s.limit.append(nil))
	return rest + int64(n), err
}

// Restore replaces script and state by what a snapshot holds; see core.StateMachine. Everything is
// checked before anything is replaced. Errors: core.ErrCorrupt, ErrLanguage, ErrLibrary, or the
// reader's own.
func (m *Machine) Restore(r io.Reader) error {
	in := bufio.NewReaderSize(r, 64<<10)
	next, s, err := readHead(in, m.config.Readers, m.installed.Load().open)
	if err != nil {
		return err
	}
	space, err := state.Read(in)
	if err == nil {
		err = checkNames(s.Names(), space)
	}
	if err != nil {
		return refused(err)
	}
	if err := sortRestored(s, space); err != nil {
		return refused(err)
	}
	events, err := effects.Read(in, script.CheckCall)
	if err != nil {
		return refused(err)
	}
	limit, err := readSizeLimit(in)
	if err != nil {
		return err
	}
	m.limit = limit
	m.effects.SetSizeLimit(limit.bytes)
	m.activate(next, s, space)
	m.linked.addRestored(next)
	m.last = core.Entry{}
	m.time.Store(0)
	m.observers.forget()
	m.effects.Replace(events)
	m.notify()
	return nil
}

// checkNames makes sure that a Space is arranged as Arrange would for the declared collections.
func checkNames(declared []string, space *state.Space) error {
	names, live := space.Names(), space.Live()
	if len(names) < len(declared) || !slices.Equal(names[:len(declared)], declared) {
		return fmt.Errorf("%w: collections %q, want %q", state.ErrFormat, names, declared)
	}
	for i, name := range names {
		if slices.Contains(names[:i], name) || i >= len(declared) && live.Len(i) == 0 {
			return fmt.Errorf("%w: the collection %q stands there twice or for nothing", state.ErrFormat,
				name)
		}
	}
	return nil
}

// readHead reads what appendHead wrote.
func readHead(
	in *bufio.Reader, readers int, open script.FindLibrary,
) (*installedScript, *script.Script, error) {
	var fixed [len(magic) + 8]byte
	if err := readFull(in, fixed[:]); err != nil {
		return nil, nil, err
	}
	language := binary.LittleEndian.Uint32(fixed[len(magic):])
	count := binary.LittleEndian.Uint32(fixed[len(magic)+4:])
	switch {
	case string(fixed[:len(magic)]) != magic:
		return nil, nil, fmt.Errorf("restore: %w: it does not begin with %s", core.ErrCorrupt, magic)
	case !knowsLanguage(language):
		return nil, nil, fmt.Errorf("restore: %w", errLanguage(language))
	case count > 1+MaxPast:
		return nil, nil, fmt.Errorf("restore: %w: %d scripts", core.ErrCorrupt, count)
	case count == 0:
		none := &installedScript{Identity: Identity{Language: OldestLanguage}, readers: readers}
		return none.installAt(0, nil), blank(OldestLanguage), nil
	}
	all, size := make([]scriptVersion, count), 0
	for i := range all {
		if err := all[i].read(in, language); err != nil {
			return nil, nil, err
		}
		size += len(all[i].text)
		if i == 0 {
			size = 0
		}
	}
	next, s, err := all[0].load(readers, open)
	if errors.Is(err, ErrLibrary) {
		return nil, nil, fmt.Errorf("restore: %w", err)
	}
	if err != nil || next.Version != all[0].version || size > MaxPastBytes {
		return nil, nil, fmt.Errorf("restore: %w: its script cannot run: %w", core.ErrCorrupt,
			cmp.Or(err, errors.New("wrong version, or too much history")))
	}
	return next.installAt(all[0].index, all[1:]), s, nil
}

// read reads a script. The newest is the version of the language that the head names.
func (e *scriptVersion) read(in *bufio.Reader, newest uint32) error {
	var array [20]byte
	fixed := array[:16]
	if newest > OldestLanguage {
		fixed = array[:]
	}
	if err := readFull(in, fixed); err != nil {
		return err
	}
	e.index = core.Index(binary.LittleEndian.Uint64(fixed))
	e.version, e.language = int(binary.LittleEndian.Uint32(fixed[8:])), OldestLanguage
	if newest > OldestLanguage {
		e.language = binary.LittleEndian.Uint32(fixed[12:])
	}
	size := binary.LittleEndian.Uint32(fixed[len(fixed)-4:])
	if size > bundle.MaxSource {
		return fmt.Errorf("restore: %w: a script of %d bytes", core.ErrCorrupt, size)
	}
	e.text = make([]byte, size)
	if err := readFull(in, e.text); err != nil || e.language&librariesFollow == 0 {
		return err
	}
	e.language &^= librariesFollow
	return e.readLibraries(in)
}

func (e *scriptVersion) readLibraries(in *bufio.Reader) error {
	var fixed [4]byte
	if err := readFull(in, fixed[:]); err != nil {
		return err
	}
	list := make([]byte, min(binary.LittleEndian.Uint32(fixed[:]), maxLibraryList))
	if err := readFull(in, list); err != nil {
		return err
	}
	if e.libraries = names.ReadLibraries(list); e.libraries == nil {
		return fmt.Errorf("restore: %w: the list of libraries is invalid", core.ErrCorrupt)
	}
	return nil
}

// load loads a script that has loaded before. Errors: ErrLibrary, and those of loadScript.
func (e *scriptVersion) load(
	readers int, open script.FindLibrary,
) (*installedScript, *script.Script, error) {
	k, err := link(e.libraries, open)
	if err != nil {
		return nil, nil, err
	}
	return loadScript(Source{Name: canonical, Text: e.text}, e.language, readers, k)
}

func readFull(in *bufio.Reader, b []byte) error {
	_, err := io.ReadFull(in, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("restore: %w: cut short", core.ErrCorrupt)
	}
	return err
}

// refused converts an error of state.Read to one of Restore.
func refused(err error) error {
	if errors.Is(err, state.ErrFormat) {
		return fmt.Errorf("restore: %w: %w", core.ErrCorrupt, err)
	}
	return fmt.Errorf("restore: %w", err)
}
