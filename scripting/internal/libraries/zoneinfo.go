package libraries

import (
	"archive/zip"
	"bytes"
	_ "embed" // for the zone rules
	"encoding/binary"
	"io"
	"strings"
	"sync"
)

const defaultZone = "UTC"

// zoneinfo is release 2025c of the IANA Time Zone Database, which is in the public domain, as Go
// distributes it in lib/time/zoneinfo.zip. Newer rules are a new file and a new version of time.
//
//go:embed zoneinfo-2025c.zip
var zoneinfo string

// zoneRegistry returns a function for each name of the archive, which loads that zone once. The
// names are fixed, so no argument adds an entry, and all zones together take less than 1 MiB.
var zoneRegistry = sync.OnceValue(func() map[string]func() *zone {
	archive, err := zip.NewReader(strings.NewReader(zoneinfo), int64(len(zoneinfo)))
	assert(err == nil, "zoneinfo is a zip archive")
	all := make(map[string]func() *zone, len(archive.File))
	for _, file := range archive.File {
		all[file.Name] = sync.OnceValue(func() *zone { return parseZone(readFile(file)) })
	}
	return all
})

// findZone returns the zone with exactly this name.
func findZone(name []byte) (*zone, error) {
	if len(name) <= maxQuoted { // the longest name has 32 bytes
		if load, ok := zoneRegistry()[string(name)]; ok {
			return load(), nil
		}
	}
	return nil, malformed("unknown zone %s, want a name such as Europe/Berlin", quote(name))
}

func readFile(file *zip.File) []byte {
	r, err := file.OpenRaw()
	assert(err == nil && file.Method == zip.Store, "the files of zoneinfo are not compressed")
	data := make([]byte, file.UncompressedSize64)
	_, err = io.ReadFull(r, data)
	assert(err == nil, "the files of zoneinfo are complete")
	return data
}

// parseZone reads a file of zoneinfo, in the format TZif of RFC 8536. Numbers are big-endian.
//
//	header    "TZif", version, 15 zeros, then six counts of 4 bytes:
//	          UT flags, standard flags, leap seconds, changes, types, bytes of names
//	data      with times of 4 bytes; skipped
//	header    again
//	times     8 bytes for each change
//	indexes   1 byte for each change: the type from then on; before the first change it is type 0
//	types     6 bytes each: offset (4), summer flag, index of the name
//	the rest  names, leap seconds and flags; skipped
//	footer    "\n", the rule after the last change, "\n"
func parseZone(data []byte) *zone {
	const headerSize = 44
	const utFlags, standardFlags, leaps, changes, types, names = 0, 1, 2, 3, 4, 5
	count := func(i int) int { return int(binary.BigEndian.Uint32(data[20+4*i:])) }
	size := func(timeSize int) int {
		return headerSize + count(changes)*(timeSize+1) + count(types)*6 + count(names) +
			count(leaps)*(timeSize+4) + count(standardFlags) + count(utFlags)
	}
	data = data[size(4):]
	assert(bytes.HasPrefix(data, []byte("TZif")), "a zone has a second header")
	n, times := count(changes), data[headerSize:]
	indexes, typeTable := times[8*n:], times[9*n:]
	offset := func(i byte) int64 {
		return int64(int32(binary.BigEndian.Uint32(typeTable[6*int(i):])))
	}
	z := &zone{periods: make([]period, n+1)}
	z.periods[0].offset, z.periods[n].end = offset(0), never
	for i := range n {
		z.periods[i].end = int64(binary.BigEndian.Uint64(times[8*i:]))
		z.periods[i+1].offset = offset(indexes[i])
	}
	z.summer = parseSummer(bytes.Trim(data[size(8):], "\n"))
	return z
}

// parseSummer reads a footer such as "CET-1CEST,M3.5.0,M10.5.0/3". It returns nil for one without
// yearly changes. The offsets of a footer are positive west of Greenwich.
func parseSummer(footer []byte) *summer {
	if !bytes.Contains(footer, []byte(",")) {
		return nil
	}
	s := scanner{rest: footer}
	skipAbbreviation(&s)
	standard := -scanDuration(&s)
	skipAbbreviation(&s)
	offset := standard + secondsPerHour
	if s.rest[0] != ',' {
		offset = -scanDuration(&s)
	}
	rule := &summer{standard, offset, scanYearly(&s), scanYearly(&s)}
	assert(s.done(), "the footer of a zone has two rules of the form Mm.w.d")
	return rule
}

// skipAbbreviation reads a name such as "CET" or "<+0545>".
func skipAbbreviation(s *scanner) {
	if s.accept("<") {
		_, s.rest, _ = bytes.Cut(s.rest, []byte(">"))
		return
	}
	s.rest = s.rest[bytes.IndexAny(s.rest, "+-,0123456789"):]
}

// scanDuration reads hours with a sign and optional minutes, such as "-3:30", as seconds.
func scanDuration(s *scanner) int64 {
	sign, seconds := s.sign(), s.number(1, 3)*secondsPerHour
	if s.accept(":") {
		seconds += s.number(2, 2) * 60
	}
	return sign * seconds
}

// scanYearly reads a rule such as ",M10.5.0/3".
func scanYearly(s *scanner) yearly {
	y := yearly{seconds: 2 * secondsPerHour}
	s.expect(",")
	s.expect("M")
	y.month = s.number(1, 2)
	s.expect(".")
	y.week = s.number(1, 1)
	s.expect(".")
	y.weekday = s.number(1, 1)
	if s.accept("/") {
		y.seconds = scanDuration(s)
	}
	return y
}

// assert panics if an invariant is broken.
func assert(ok bool, invariant string) {
	if !ok {
		panic("libraries: broken invariant: " + invariant)
	}
}
