package behaviour

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// tells shows which version of the language it runs in: version 5 refuses powers like this.
const tells = `local kv = state.map("kv")
return { name = "tells", version = 1,
  commands = { put = function(k, v)
    kv:set(k, v)
    return (pcall(function() return 2 ^ 0.3 end))
  end },
  queries = { len = function() return kv:len() end } }`

// TestUpgrade has a script go on in the newest version of the language, return, and go on in it
// again. Its data stay, and a machine that is restored runs it as the others do.
func TestUpgrade(t *testing.T) {
	src := Source{Name: "tells.lua", Text: []byte(tells)}
	hash := sha256.Sum256(src.Text)
	l := newLiving(t, src)
	puts := 0
	put := func(language uint32, want string) {
		t.Helper()
		if runs, _ := l.Running(); runs.Language != language {
			t.Errorf("got version %d, want %d", runs.Language, language)
		}
		fresh := newLiving(t, Default())
		if err := fresh.Restore(bytes.NewReader(snapshotOf(t, l.Machine))); err != nil {
			t.Fatal(err)
		}
		fresh.index = l.index
		for _, m := range []*living{l, fresh} {
			m.want(encode(t, "put", puts, true), want)
		}
		puts++
		if l.Digest() != fresh.Digest() {
			t.Error("a restored machine differs")
		}
	}
	encoded := func(data []byte, err error) []byte { return must(t, data, err) }
	l.want(encoded(EncodeInstall(src)), "{")
	put(5, "false")
	for range 2 {
		l.want(encoded(EncodeUpgrade(hash, NewestLanguage)), "{")
		put(NewestLanguage, "true")
		l.wantNoTrace(encoded(EncodeUpgrade(hash, NewestLanguage)), "version: ")
		l.wantNoTrace(encoded(EncodeUpgrade([32]byte{}, NewestLanguage)), "outdated: ")
		l.want(encoded(EncodeRollback(hash)), "{")
		put(5, "false")
	}
	if r := l.Query(encode(t, "len")); show(t, r.Value) != fmt.Sprint(puts) {
		t.Errorf("got %s, want %d", show(t, r.Value), puts)
	}
}

// TestPushKeepsTheLanguage pushes as clients of the first released version do: they ask for version
// 5 of the language.
func TestPushKeepsTheLanguage(t *testing.T) {
	src := Source{Name: "tells.lua", Text: []byte(tells)}
	next := Source{Name: src.Name, Text: bytes.Replace(src.Text, []byte("= 1"), []byte("= 2"), 1)}
	for _, language := range []uint32{OldestLanguage, NewestLanguage} {
		l := newLiving(t, src)
		install, err := EncodeInstallIn(src, language)
		l.want(must(t, install, err), "{")
		push, err := EncodePush(next, sha256.Sum256(src.Text))
		l.want(must(t, push, err), "{")
		l.want(encode(t, "put", "a", "b"), fmt.Sprint(language == NewestLanguage))
		if runs, _ := l.Running(); runs.Language != language || runs.Version != 2 {
			t.Errorf("got script version %d in version %d of the language, want 2 in %d", runs.Version,
				runs.Language, language)
		}
	}
}

// TestAdmitAt keeps scripts out of the log that would stop nodes of earlier versions.
func TestAdmitAt(t *testing.T) {
	m, src := newMachine(t, Default()), Default()
	hash := sha256.Sum256(src.Text)
	for _, c := range []struct {
		name    string
		data    func() ([]byte, error)
		refused bool
	}{
		{"put", func() ([]byte, error) { return EncodeCall("put", "a", "b") }, false},
		{"install", func() ([]byte, error) { return EncodeInstall(src) }, false},
		{"push", func() ([]byte, error) { return EncodePush(src, hash) }, false},
		{"install in 6", func() ([]byte, error) { return EncodeInstallIn(src, 6) }, true},
		{"push in 6", func() ([]byte, error) { return EncodePushIn(src, hash, 6) }, true},
		{"upgrade", func() ([]byte, error) { return EncodeUpgrade(hash, 6) }, true},
	} {
		data, err := c.data()
		if err != nil {
			t.Fatal(err)
		}
		f := m.AdmitAt(core.FeatureLevel1, data)
		if (f != nil) != c.refused || f != nil && !strings.Contains(f.Message, "cluster upgrade") {
			t.Errorf("%s: got %v", c.name, f)
		}
		if f := m.Admit(data); f != nil {
			t.Errorf("%s among new nodes: got %v", c.name, f)
		}
	}
}

// TestLanguage7NeedsFeatureLevel3: nodes of the second release are at level 2, and would stop.
func TestLanguage7NeedsFeatureLevel3(t *testing.T) {
	m, src := newMachine(t, Default()), Default()
	for level, newest := range map[core.FeatureLevel]uint32{2: 6, 3: 7} {
		if got := LanguageOf(core.GroupStatus{FeatureLevel: level}); got != newest {
			t.Errorf("level %d: got language %d, want %d", level, got, newest)
		}
		for language := uint32(6); language <= 7; language++ {
			data, err := EncodePushIn(src, [sha256.Size]byte{}, language)
			f := m.AdmitAt(level, must(t, data, err))
			if (f != nil) != (language > newest) {
				t.Errorf("level %d, language %d: got %v", level, language, f)
			}
		}
	}
}
