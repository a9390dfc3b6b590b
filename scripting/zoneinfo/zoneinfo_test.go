package zoneinfo_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

// packed reads a directory with some zones and further files.
func packed(t *testing.T, zones map[string]int32, files map[string]string) (string, error) {
	dir := t.TempDir()
	check(t, zoneinfo.WriteFixed(dir, "2030a", zones))
	for name, text := range files {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	t.Setenv("ZONEINFO", dir)
	s, err := zoneinfo.Host()
	if err != nil {
		return "", err
	}
	rules, err := s.Pack()
	if err != nil {
		return "", err
	}
	all, err := libraries.UnpackZones(string(rules))
	return fmt.Sprint(s.Release, slices.Sorted(maps.Keys(all))), err
}

func TestSourceHasOnlyZonesAndTheirLinks(t *testing.T) {
	got, err := packed(t,
		map[string]int32{"Asia/Tokyo": 60, "right/UTC": 1, "posix/UTC": 0, "localtime": 0, ".old/A": 0},
		map[string]string{
			"zone.tab":  "JP\tAsia/Tokyo\n",
			"tzdata.zi": "# version 2031b-dirty\nL Asia/Tokyo Japan\nL Asia/Seoul ROK\n",
		})
	if want := "2031b[Asia/Tokyo Japan]"; got != want || err != nil {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}

func TestInvalidSourceIsRefused(t *testing.T) {
	large := strings.Repeat("x", 2<<20)
	leaps := "TZif2" + strings.Repeat("\x00", 26) + "\x01" + strings.Repeat("\x00", 12)
	for want, c := range map[string]struct {
		zones map[string]int32
		files map[string]string
	}{
		"there are no zones":                    {},
		"zone Japan: the file is cut short":     {files: map[string]string{"Japan": ""}},
		"zone Cuba: the file is not in the":     {files: map[string]string{"Cuba": leaps[1:] + "x"}},
		"zone Eire: the file counts leap":       {files: map[string]string{"Eire": leaps}},
		"Iran has more than 1048576 bytes":      {files: map[string]string{"Iran": large}},
		"zone UTC: it has an offset":            {zones: map[string]int32{"UTC": 1}},
		"zone Asia/Tokyo: an offset is 57600 s": {zones: map[string]int32{"Asia/Tokyo": 57600}},
		`"New Zone" is not the name of a zone`:  {zones: map[string]int32{"New Zone": 0}},
	} {
		if _, err := packed(t, c.zones, c.files); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if _, err := zoneinfo.Open("zoneinfo.go"); err == nil || !strings.Contains(err.Error(), "zic -d") {
		t.Errorf("got %v for a file of text, want advice", err)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
