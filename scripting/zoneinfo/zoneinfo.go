// Package zoneinfo (not meant for users) reads a release of the IANA Time Zone Database from the
// files of a host, and makes the command that installs it on a machine. It is public because
// scripting, transport and cli import it.
//
// No replica computes with these files: package scripting gets zone rules only from its log.
package zoneinfo

import (
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The limits of a Source.
const (
	maxArchive = 32 << 20 // bytes of a zip file
	maxFile    = 1 << 20  // bytes of one file
	maxEntries = 10_000   // files and directories
)

// ErrUnknownZone is wrapped by the error of scripting.New for a schedule in a zone that the
// program's own rules lack. A machine with newer rules may have the zone.
var ErrUnknownZone = errors.New("zoneinfo: the program has no rules for a zone")

// hostPaths are the usual places of zoneinfo.
var hostPaths = []string{"/usr/share/zoneinfo", "/usr/share/lib/zoneinfo", "/etc/zoneinfo"}

// skipped are the names in zoneinfo that are copies, count leap seconds, or belong to one host.
var skipped = []string{"posix", "right", "localtime", "posixrules"}

// releaseLine matches the first line of tzdata.zi, or of a file that has only the release.
var releaseLine = quote.Pattern(`^(?:# version )?(\d{4}[a-z]{1,3})\b`)

// Source is a directory or a zip file with a file in the format TZif for each zone.
type Source struct {
	Path    string
	Release string // such as 2026f; empty: the source does not name it

	files fs.FS
	links map[string]string // the zones that tzdata.zi declares as other names, and their targets
}

// Host opens the zoneinfo of this host: that which ZONEINFO or TZDIR names, or else the system's.
func Host() (*Source, error) {
	if named := cmp.Or(os.Getenv("ZONEINFO"), os.Getenv("TZDIR")); named != "" {
		return Open(named)
	}
	for _, dir := range hostPaths {
		if _, err := os.Stat(dir); err == nil {
			return Open(dir)
		}
	}
	return nil, fmt.Errorf("this host has no %s; install its package tzdata", hostPaths[0])
}

// Open opens a source, and reads its release from the file tzdata.zi, +VERSION or version.
func Open(name string) (*Source, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	s := &Source{Path: name, files: os.DirFS(name), links: map[string]string{}}
	if !info.IsDir() {
		if s.files, err = openArchive(name, info); err != nil {
			return nil, err
		}
	}
	for _, file := range []string{"tzdata.zi", "+VERSION", "version"} {
		text, err := s.read(file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if found := releaseLine().FindSubmatch(text); found != nil && s.Release == "" {
			s.Release = string(found[1])
		}
		for line := range strings.Lines(string(text)) {
			if rest, ok := strings.CutPrefix(line, "L "); ok {
				target, link, _ := strings.Cut(strings.TrimSpace(rest), " ")
				s.links[link] = target
			}
		}
	}
	return s, nil
}

func openArchive(name string, info fs.FileInfo) (fs.FS, error) {
	if !info.Mode().IsRegular() || info.Size() > maxArchive {
		return nil, fmt.Errorf("%s is neither a directory nor a file of at most %d bytes", name,
			maxArchive)
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return nil, fmt.Errorf("%s is neither a directory nor a zip file of compiled zones; "+
			"zic -d DIR FILE compiles a source such as tzdata.zi", name)
	}
	return archive, nil
}

// read returns a regular file. It takes anything else, such as a pipe, as missing.
func (s *Source) read(name string) ([]byte, error) {
	if info, err := fs.Stat(s.files, name); err != nil || !info.Mode().IsRegular() {
		return nil, cmp.Or(err, fs.ErrNotExist)
	}
	f, err := s.files.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if len(data) > maxFile {
		return nil, fmt.Errorf("%s has more than %d bytes", name, maxFile)
	}
	return data, err
}

// zone returns the encoded rules of a zone, or "" if the name is not that of one. Some systems
// leave out the files of old names, so it follows the links of tzdata.zi.
func (s *Source) zone(name string) (string, error) {
	data, err := s.read(name)
	if target, ok := s.links[name]; ok && errors.Is(err, fs.ErrNotExist) {
		data, err = s.read(target)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", err
	case !bytes.HasPrefix(data, []byte("TZif")) && libraries.BaseZone(name) == "":
		return "", nil // such as zone.tab
	}
	encoded, err := libraries.CompileZone(data)
	if err != nil {
		return "", fmt.Errorf("zone %s: %w", name, err)
	}
	return encoded, libraries.CheckZone(name, encoded)
}

// Digest identifies the offsets of a zone from 1970 on, as core.TimeZoneStatus does. It is empty if
// the source has no valid file for the zone.
func (s *Source) Digest(name string) string {
	if !libraries.IsZoneName(name) {
		return ""
	}
	encoded, err := s.zone(name)
	if err != nil || encoded == "" {
		return ""
	}
	return libraries.Zones{Version: 2, Stored: func(string) string { return encoded }}.Digest(name)
}

// IsNewerThan reports whether the source names a later release.
func (s *Source) IsNewerThan(release string) bool {
	return libraries.IsOlderRelease(release, s.Release)
}

// pack reads and checks all zones, and returns them as one string.
func (s *Source) pack() ([]byte, error) {
	names, err := s.names()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.Path, err)
	}
	zones := map[string]string{}
	for _, name := range names {
		encoded, err := s.zone(name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.Path, err)
		}
		if encoded != "" {
			zones[name] = encoded
		}
	}
	packed := libraries.PackZones(zones)
	if len(packed) > libraries.MaxZoneRules {
		return nil, fmt.Errorf("%s: the rules have %d bytes, want at most %d", s.Path, len(packed),
			libraries.MaxZoneRules)
	}
	if _, err := libraries.UnpackZones(string(packed)); err != nil {
		return nil, fmt.Errorf("%s: %w", s.Path, err)
	}
	return packed, nil
}

// names returns the names that may be those of zones, in ascending order.
func (s *Source) names() (names []string, _ error) {
	entries := 0
	err := fs.WalkDir(s.files, ".", func(name string, d fs.DirEntry, err error) error {
		isSkipped := slices.Contains(skipped, name) || name != "." && path.Base(name)[0] == '.'
		switch entries++; {
		case err != nil:
			return err
		case entries > maxEntries:
			return fmt.Errorf("there are more than %d files", maxEntries)
		case isSkipped && d.IsDir():
			return fs.SkipDir
		case !isSkipped && !d.IsDir():
			names = append(names, name)
		}
		return nil
	})
	for link := range s.links {
		names = append(names, link)
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// EncodeUpdate makes the command that gives a machine the rules of the source. The machine refuses
// a release before its own, unless allowsOlder is set.
func (s *Source) EncodeUpdate(allowsOlder bool) ([]byte, error) {
	if !libraries.IsRelease(s.Release) {
		return nil, fmt.Errorf("the release is %.20q, want a name such as %s", s.Release,
			libraries.BaseRelease)
	}
	packed, err := s.pack()
	if err != nil {
		return nil, err
	}
	command := value.AppendString(value.AppendArray(nil, 4), reserved.TimeZones)
	command = value.AppendString(value.AppendString(command, s.Release), packed)
	return value.AppendBool(command, allowsOlder), nil
}
