package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

func TestTokenOfInitReplacesNoFile(t *testing.T) {
	var out strings.Builder
	config := filepath.Join(t.TempDir(), "tidelock.ini")
	login := func() *adminLogin {
		s := program.Streams{Out: &out, Err: &out, Files: program.Files{Node: config}}
		return &adminLogin{Streams: s, config: config, path: configfile.TokenPath(config)}
	}
	first, second := login(), login()
	if err := first.save("one"); err != nil {
		t.Fatal(err)
	}
	if err := second.save("two"); err == nil {
		t.Error("a second token is saved in the same file")
	}
	second.discard()
	if text, err := os.ReadFile(first.path); string(text) != "one\n" {
		t.Errorf("got %q, %v", text, err)
	}
	if err := first.report(); err != nil || !strings.Contains(out.String(), "next: tidelock ") {
		t.Errorf("got %q, %v", &out, err)
	}
	first.discard()
	if err := second.save("two"); err != nil {
		t.Errorf("after a refusal of init: %v", err)
	}
}

func TestPrintedTokenIsAloneOnStandardOutput(t *testing.T) {
	var out, rest strings.Builder
	a := &adminLogin{Streams: program.Streams{Out: &out, Err: &rest}, path: toOutput}
	if err := a.save("one"); err != nil {
		t.Fatal(err)
	}
	if err := a.report(); err != nil || out.String() != "one\n" || a.reportTo() != a.Err {
		t.Errorf("got %q and %q, %v", &out, &rest, err)
	}
}
