package configfile

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// flags are the keys that the tests know.
var flags = []Known{
	{Name: "base-port"}, {Name: "bind"}, {Name: "cluster"}, {Name: "data"}, {Name: "id"},
	{Name: "log-level"}, {Name: "peers"}, {Name: "store"}, {Name: "tick"}, {Name: "store.wal.segment"},
	{Name: "store.wal.max-record"}, {Name: "transport.tcp.tls.cert"},
}

func read(text string) (*File, error) {
	return newParser("c.ini", flags).parse(strings.NewReader(text))
}

const sample = `# five nodes
base_port = 9001
cluster = "blue # green"   ; in quotation marks
log-level = debug          # a comment

[nodes]
1 = 10.0.0.1:9001
node2 = grpc://b:9002

[store.wal]
segment = 16MiB
[transport.tcp]
tls.cert = /etc/tidelock/node 1.pem
`

func wantSample() *File {
	return &File{
		Path: "c.ini",
		Settings: []Setting{
			{"base_port", "9001", 2}, {"cluster", "blue # green", 3}, {"log-level", "debug", 4},
			{"store.wal.segment", "16MiB", 11},
			{"transport.tcp.tls.cert", "/etc/tidelock/node 1.pem", 13},
		},
		Nodes: []Node{{1, "10.0.0.1:9001", 7}, {2, "grpc://b:9002", 8}},
	}
}

// TestFilesAsPeopleSaveThem reads the same file in the ways in which editors write it.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	inUTF16 := func(order binary.AppendByteOrder) string {
		var b []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + sample)) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
	replace := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(sample) }
	for name, text := range map[string]string{
		"as it is":               sample,
		"byte-order mark":        "\ufeff" + sample,
		"UTF-16":                 inUTF16(binary.LittleEndian),
		"UTF-16, big":            inUTF16(binary.BigEndian),
		"Windows":                replace("\n", "\r\n"),
		"old Mac":                replace("\n", "\r"),
		"no last line end":       strings.TrimSuffix(sample, "\n"),
		"upper case":             replace("log-level", "LOG-Level", "[store.wal]", "[Store.WAL]"),
		"underscores":            replace("log-level", "log_level", "base_port", "Base_Port"),
		"tabs":                   replace(" = ", "\t=\t", "\n[", "\n\t["),
		"no blanks":              replace(" = ", "="),
		"colons":                 replace("cluster =", "cluster:", "1 = 10", "1: 10"),
		"no-break spaces":        replace(" = ", "\u00a0=\u00a0", "\n\n", "\n\u00a0\n"),
		"zero-width spaces":      replace(" = ", "\u200b = \u200b", "debug", "de\u200bbug"),
		"single quotes":          replace(`"blue # green"`, "'blue # green'", "debug", "'debug'"),
		"keys as flags":          replace("log-level", "--log-level"),
		"keys in quotes":         replace("log-level", `"log-level"`),
		"semicolons":             replace("16MiB", "16MiB;", "9001\n", "9001;\n"),
		"blanks in brackets":     replace("[nodes]", "[ nodes ] # all"),
		"typographic comments":   replace("# a comment", "# “a” – comment"),
		"comments of a codepage": replace("# five nodes", "# f\xfcnf"),
	} {
		if got, err := read(text); err != nil || !reflect.DeepEqual(got, wantSample()) {
			t.Errorf("%s: got %+v, %v\nwant %+v", name, got, err, wantSample())
		}
	}
}

func TestFlagsWithoutASection(t *testing.T) {
	got, err := read("store.wal.segment = 1MiB\npeers =\n")
	want := []Setting{{"store.wal.segment", "1MiB", 1}}
	if err != nil || !reflect.DeepEqual(got.Settings, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

func TestValuesInAllLanguages(t *testing.T) {
	for _, want := range []string{"C:\\Käse", "می\u200cخواهم", "👨\u200d🎨", "a=b:c", "x#1;2"} {
		if got, err := read("cluster = " + want); err != nil || got.Settings[0].Value != want {
			t.Errorf("%q: got %+v, %v", want, got, err)
		}
	}
}

func TestOwnKeysSetFlags(t *testing.T) {
	for _, c := range []struct{ key, value, flag, want string }{
		{BasePort, "9001", "base-port", "9000"},
		{BaseAddress, "0.0.0.0", "bind", "0.0.0.0"},
		{StatePath, "/var/lib/t", "data", "/var/lib/t/node3"},
		{"tick", "1ms", "tick", "1ms"},
	} {
		flag, value := Setting{Name: c.key, Value: c.value}.Flag(3)
		if flag != c.flag || value != c.want {
			t.Errorf("%s = %s: got --%s %s, want --%s %s", c.key, c.value, flag, value, c.flag, c.want)
		}
	}
}

func TestNodesWithoutAPortHaveThatOfTheirID(t *testing.T) {
	for addr, want := range map[core.Addr]core.Addr{
		"a": "a:9003", "10.0.0.1": "10.0.0.1:9003", "grpc://a": "grpc://a:9003",
		"::1": "[::1]:9003", "[::1]": "[::1]:9003", "a:7": "a:7", "grpc://[::1]:7": "grpc://[::1]:7",
	} {
		n := Node{ID: 3, Addr: addr}
		if got := n.AddrWithPort(9000); got != want || n.check() != nil {
			t.Errorf("%s: got %s, %v, want %s", addr, got, n.check(), want)
		}
	}
}

func TestWrongLinesAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"log-levl = x":  "1: unknown key log-levl; did you mean log-level?",
		"segment = 1":   "1: unknown key segment; did you mean segment in [store.wal]?",
		"tls.cert = a":  "1: unknown key tls.cert; did you mean tls.cert in [transport.tcp]?",
		"secret\tabc":   `1: "secret" has no value; write key = value`,
		"\n\nlog-level": `3: "log-level" has no value; write key = value`,
		"= 3":           "1: there is no key before the =",
		"[store.val]\nsegment = 1": "1: unknown section [store.val]; did you mean [store.wal]? " +
			"Top-level keys must come before the first section",
		"[store.wal\nsegment = 1": "1: the section [store.wal has no closing bracket",
		"[store.wal]\nsegmnt = 1": "2: unknown key store.wal.segmnt; did you mean segment in " +
			"[store.wal]?",
		"[store.wal]\ntick = 1s": "2: unknown key store.wal.tick; did you mean tick, which must come " +
			"before the first section?",
		"base-port = 9000": "1: base-port is only a flag; in the file, write " +
			"base_port = 9001, the port of node 1",
		"base_port = 1":              `1: base_port must be a port from 2 to 65535, got "1"`,
		"tick = 1s\r\ntick = 2s":     "2: tick is set twice, first in line 1",
		"bind = a\nbase_address = b": "2: base_address: line 1 sets the same value with bind",
		"[nodes]\nb = 1":             `2: "b" is not the id of a node`,
		"[nodes]\n1 =":               `2: node 1: "" is neither host:port nor a host`,
		"[nodes]\n1 = a:9001:1":      `2: node 1: "a:9001:1" is neither host:port nor a host`,
		"[nodes]\n1 = a\nnode1 = b":  "3: node 1 is set twice, first in line 2",
		`cluster = "a" b`:            "1: cluster: there is text after the closing quotation mark",
		`cluster = "a”`:              `1: cluster: the quotation mark " is not closed`,
		"tick = 1s\nid = 1\x000": "2: the text has a NUL character, as in a binary file or in UTF-16 " +
			"without a byte-order mark; save it as UTF-8 text without NUL",
		"cluster = f\xfcnf": `1: cluster: byte 0xfc behind "f" is not UTF-8; ` +
			`save the text as UTF-8`,
	} {
		if _, err := read(text); !errors.Is(err, exit.ErrUsage) || err.Error() != "c.ini:"+want {
			t.Errorf("%q: got %v\nwant c.ini:%s", text, err, want)
		}
	}
}

func TestTypographicCharactersAreRefusedOutsideQuotes(t *testing.T) {
	for line, want := range map[string]string{
		"cluster = “blue # green”": "“ (U+201C)", "cluster = „blue“": "„ (U+201E)",
		"cluster = ‘blue’": "‘ (U+2018)", "cluster = blue”": "” (U+201D)", "peers = 2, «3»": "« (U+00AB)",
		"cluster = a–b": "– (U+2013)", "log–level = info": "– (U+2013)", "—tick = 1s": "— (U+2014)",
		"“tick” = 1s": "“ (U+201C)", "[“nodes”]": "“ (U+201C)",
	} {
		for _, isLenient := range []bool{false, true} { // as for a client
			p := newParser("c.ini", flags)
			p.isLenient = isLenient
			_, err := p.parse(strings.NewReader("\n" + line))
			if err == nil || !strings.HasPrefix(err.Error(), "c.ini:2: ") ||
				!strings.Contains(err.Error(), "there is the typographic character "+want) {
				t.Errorf("%s: got %v, want line 2 and %s", line, err, want)
			}
		}
	}
	const want = `“O’Brien” – "a"`
	if got, err := read("cluster = " + Quote(want)); err != nil || got.Settings[0].Value != want {
		t.Errorf("got %+v, %v, want %s", got, err, want)
	}
}

func TestAllErrorsAreNamedUpToALimit(t *testing.T) {
	_, err := read("a = 1\ntick = 1s\nb = 2\n")
	if err == nil || !strings.Contains(err.Error(), "c.ini:1: ") ||
		!strings.Contains(err.Error(), "\nc.ini:3: ") {
		t.Errorf("got %v, want lines 1 and 3", err)
	}
	_, err = read(strings.Repeat("a = 1\n", 1000))
	if got := strings.Count(err.Error(), "\n") + 1; got != maxErrors {
		t.Errorf("got %d errors, want %d", got, maxErrors)
	}
}

func TestSizeIsLimited(t *testing.T) {
	comment := "#" + strings.Repeat("x", MaxBytes-2)
	if _, err := read(comment + "\n"); err != nil {
		t.Errorf("%d bytes: %v", MaxBytes, err)
	}
	want := "c.ini is larger than 256 KiB, the limit of a configuration file"
	for _, text := range []string{comment + "\n\n", strings.Repeat("tick = 1s\n", MaxBytes/10+1)} {
		if _, err := read(text); err == nil || err.Error() != want {
			t.Errorf("%d bytes: got %v, want %s", len(text), err, want)
		}
	}
}

func TestReadNamesTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config.ini")
	if _, err := Read(path, flags); !errors.Is(err, exit.ErrUsage) ||
		!strings.Contains(err.Error(), path) {
		t.Errorf("got %v, want the missing %s", err, path)
	}
	if err := os.WriteFile(path, []byte("tick = 1s\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := Read(path, flags); err != nil || got.Path != path || len(got.Settings) != 1 {
		t.Errorf("got %+v, %v", got, err)
	}
}

// FuzzRead checks that each setting can be written and read again, and that an error names a line.
func FuzzRead(f *testing.F) {
	f.Add(sample)
	f.Add("cluster = 'it''s'\rtick : \"\"\"\"")
	f.Add("\xff\xfec\x00")
	f.Fuzz(func(t *testing.T, text string) {
		file, err := read(text)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "c.ini") {
				t.Errorf("%q: the error %v does not name the file", text, err)
			}
			return
		}
		for _, s := range file.Settings {
			again, err := read(s.Name + " = " + Quote(s.Value) + "  ; comment")
			if err != nil || len(again.Settings) != 1 || again.Settings[0].Value != s.Value {
				t.Errorf("%q: %s = %q is written as %s: %+v, %v", text, s.Name, s.Value, Quote(s.Value),
					again, err)
			}
		}
	})
}
