package installed

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Magic begins every snapshot.
const Magic = "TLOCKLUA"

const (
	librariesFollow = 1 << 31 // in a version of the language: the script has libraries
	highestFollows  = 1 << 31 // in the count of scripts: Script.Highest is not zero
	maxLibraryList  = 8 << 10 // bytes
)

// appendHead appends what stands before the collections in a snapshot:
//
//	0   "TLOCKLUA"
//	8   version of the language   4 bytes, little endian, as all below: the newest of the scripts
//	12  count of scripts          4, at most 1 + MaxPast; zero: none yet; plus highestFollows
//	    Script.Highest            4, only with highestFollows
//	    for each script, the one that runs first, then back in time
//	      index                   8, of the entry that installed it
//	      version                 4
//	      version of the language 4, only if the newest is not OldestLanguage; plus librariesFollow
//	      length of the text      4, at most bundle.MaxSource
//	      the text
//	      length of its libraries 4, only with librariesFollow; at most maxLibraryList
//	      its libraries           see names.AppendLibraries
//	    the collections           see state.View.WriteTo
func (i *Script) appendHead(dst []byte) []byte {
	var all []Past
	if i.program != nil {
		all = append([]Past{i.AsPast()}, i.Previous...)
	}
	newest := uint32(OldestLanguage)
	for _, e := range all {
		newest = max(newest, e.Language)
	}
	dst = binary.LittleEndian.AppendUint32(append(dst, Magic...), newest)
	if i.Highest == 0 {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(all)))
	} else {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(all))|highestFollows)
		dst = binary.LittleEndian.AppendUint32(dst, uint32(i.Highest))
	}
	for _, e := range all {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(e.Index))
		dst = binary.LittleEndian.AppendUint32(dst, uint32(e.Version))
		if e.Libraries != nil {
			e.Language |= librariesFollow
		}
		if newest > OldestLanguage {
			dst = binary.LittleEndian.AppendUint32(dst, e.Language)
		}
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(e.Text)))
		dst = append(dst, e.Text...)
		if e.Libraries != nil {
			list := names.AppendLibraries(nil, e.Libraries)
			dst = append(binary.LittleEndian.AppendUint32(dst, uint32(len(list))), list...)
		}
	}
	return dst
}

// ReadHead reads what appendHead wrote.
func ReadHead(
	in *bufio.Reader, readers int, open script.FindLibrary,
) (*Script, *script.Script, error) {
	var fixed [len(Magic) + 8]byte
	if err := readFull(in, fixed[:]); err != nil {
		return nil, nil, err
	}
	language := binary.LittleEndian.Uint32(fixed[len(Magic):])
	marked := binary.LittleEndian.Uint32(fixed[len(Magic)+4:])
	count := marked &^ highestFollows
	switch {
	case string(fixed[:len(Magic)]) != Magic:
		return nil, nil, fmt.Errorf("restore: %w: it does not begin with %s", core.ErrCorrupt, Magic)
	case !KnowsLanguage(language):
		return nil, nil, fmt.Errorf("restore: %w", LanguageError(language))
	case count > 1+MaxPast, marked == highestFollows:
		return nil, nil, fmt.Errorf("restore: %w: %d scripts", core.ErrCorrupt, count)
	case count == 0:
		return None(readers), Blank(OldestLanguage), nil
	}
	var highest [4]byte
	if marked != count {
		if err := readFull(in, highest[:]); err != nil {
			return nil, nil, err
		}
	}
	all, size := make([]Past, count), 0
	for i := range all {
		if err := all[i].read(in, language); err != nil {
			return nil, nil, err
		}
		size += len(all[i].Text)
		if i == 0 {
			size = 0
		}
	}
	next, s, err := all[0].load(readers, open)
	if errors.Is(err, ErrLibrary) {
		return nil, nil, fmt.Errorf("restore: %w", err)
	}
	if err != nil || next.Version != all[0].Version || size > MaxPastBytes {
		return nil, nil, fmt.Errorf("restore: %w: its script cannot run: %w", core.ErrCorrupt,
			cmp.Or(err, errors.New("wrong version, or too much history")))
	}
	next.Highest = int(binary.LittleEndian.Uint32(highest[:]))
	return next.InstallAt(all[0].Index, all[1:]), s, nil
}

// read reads a script. The newest is the version of the language that the head names.
func (e *Past) read(in *bufio.Reader, newest uint32) error {
	var array [20]byte
	fixed := array[:16]
	if newest > OldestLanguage {
		fixed = array[:]
	}
	if err := readFull(in, fixed); err != nil {
		return err
	}
	e.Index = core.Index(binary.LittleEndian.Uint64(fixed))
	e.Version, e.Language = int(binary.LittleEndian.Uint32(fixed[8:])), OldestLanguage
	if newest > OldestLanguage {
		e.Language = binary.LittleEndian.Uint32(fixed[12:])
	}
	size := binary.LittleEndian.Uint32(fixed[len(fixed)-4:])
	if size > bundle.MaxSource {
		return fmt.Errorf("restore: %w: a script of %d bytes", core.ErrCorrupt, size)
	}
	e.Text = make([]byte, size)
	if err := readFull(in, e.Text); err != nil || e.Language&librariesFollow == 0 {
		return err
	}
	e.Language &^= librariesFollow
	return e.readLibraries(in)
}

func (e *Past) readLibraries(in *bufio.Reader) error {
	var fixed [4]byte
	if err := readFull(in, fixed[:]); err != nil {
		return err
	}
	list := make([]byte, min(binary.LittleEndian.Uint32(fixed[:]), maxLibraryList))
	if err := readFull(in, list); err != nil {
		return err
	}
	if e.Libraries = names.ReadLibraries(list); e.Libraries == nil {
		return fmt.Errorf("restore: %w: the list of libraries is invalid", core.ErrCorrupt)
	}
	return nil
}

// load loads a script that has loaded before. Errors: ErrLibrary, and those of Load.
func (e *Past) load(
	readers int, open script.FindLibrary,
) (*Script, *script.Script, error) {
	k, err := Link(e.Libraries, open)
	if err != nil {
		return nil, nil, err
	}
	return Load(canonical, e.Text, e.Language, readers, k)
}

func readFull(in *bufio.Reader, b []byte) error {
	_, err := io.ReadFull(in, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("restore: %w: cut short", core.ErrCorrupt)
	}
	return err
}
