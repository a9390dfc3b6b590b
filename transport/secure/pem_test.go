package secure_test

import (
	"os"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

// forms convert a PEM file to the forms in which people save it.
var forms = map[string]func(string) string{
	"CRLF":             strings.NewReplacer("\n", "\r\n").Replace,
	"CR":               strings.NewReplacer("\n", "\r").Replace,
	"no-break spaces":  strings.NewReplacer(" ", "\u00a0").Replace,
	"byte order mark":  func(s string) string { return "\ufeff" + s },
	"no final newline": strings.TrimSpace,
	"indented":         func(s string) string { return "  " + strings.ReplaceAll(s, "\n", "\n  ") },
	"UTF-16": func(s string) string {
		return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00"
	},
}

// TestFilesAreReadAsPeopleSaveThem also joins two files of each form, as cat does for a bundle.
func TestFilesAreReadAsPeopleSaveThem(t *testing.T) {
	for name, form := range forms {
		authority, err := securetest.New(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		files, err := authority.Node(1)
		if err != nil {
			t.Fatal(err)
		}
		for path, copies := range map[string]int{files.Cert: 1, files.Key: 1, files.CA: 2} {
			text, err := os.ReadFile(path)
			if err == nil {
				err = os.WriteFile(path, []byte(strings.Repeat(form(string(text)), copies)), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := files.Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if list, err := secure.ReadCertificates(files.CA); len(list) != 2 {
			t.Errorf("%s: got %d authorities, %v, want 2", name, len(list), err)
		}
	}
}

func TestCommentedOutAuthorityIsNotRead(t *testing.T) {
	authority, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	files, err := authority.Node(1)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(files.CA)
	if err == nil {
		err = os.WriteFile(files.CA, []byte("# "+string(text)+string(text)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if list, err := secure.ReadCertificates(files.CA); len(list) != 1 {
		t.Errorf("got %d authorities, %v, want 1", len(list), err)
	}
}
