package plugins

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func libraryOf(function, example string) core.Library {
	return core.Library{
		Functions: map[string]core.LibraryFunction{function: {
			Price: func([]byte) int64 { return 1 },
			Call:  func(dst, _ []byte) ([]byte, error) { return dst, nil },
		}},
		Examples: []core.LibraryExample{{Function: example}},
	}
}

func TestVersionsOfALibraryStandSideBySide(t *testing.T) {
	var r Registry
	r.registerLibrary("geo", 2, libraryOf("new", "new"), "a.go:1")
	r.registerLibrary("geo", 1, libraryOf("old", "old"), "a.go:2")
	if l, err := r.openLibrary("geo", 1); err != nil || l.Examples[0].Function != "old" {
		t.Errorf("got %v and %v, want version 1", l, err)
	}
	_, err := r.openLibrary("geo", 3)
	if !errors.Is(err, ErrUnknown) || !strings.Contains(err.Error(), "geo v1, geo v2") {
		t.Errorf("got %v, want the known versions", err)
	}
}

func TestInvalidLibrariesAreRefused(t *testing.T) {
	sound, priceless := libraryOf("f", "f"), libraryOf("f", "f")
	priceless.Functions["f"] = core.LibraryFunction{Call: sound.Functions["f"].Call}
	for _, c := range []struct {
		name    string
		version int
		library core.Library
		want    string
	}{
		{"geo", 1, sound, "already registered by a.go:1"},
		{"Geo", 2, sound, "only a-z"},
		{strings.Repeat("g", 65), 2, sound, "at most 64 bytes"},
		{"geo", 0, sound, "the version must be from 1"},
		{"geo", 2, core.Library{}, "no functions"},
		{"geo", 2, libraryOf("2f", "2f"), "must be letters"},
		{"geo", 2, libraryOf("f", "g"), "f has no example"},
		{"geo", 2, priceless, "both Price and Call"},
	} {
		var r Registry
		r.registerLibrary("geo", 1, sound, "a.go:1")
		r.registerLibrary(c.name, c.version, c.library, "a.go:2")
		_, err := r.openLibrary("geo", 1)
		if !errors.Is(err, ErrRegistration) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}
