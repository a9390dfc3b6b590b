package restore

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestOneNodeIsNotRestoredFromAFileWithADamagedMachine(t *testing.T) {
	path, _ := setOf(t, 3, 1)
	restore := func(flags ...string) (code exit.Code, out string, isWritten bool) {
		dir := filepath.Join(t.TempDir(), "data")
		code, out = runLine(append(flags, path, "--id=1", "--cluster=second", "--data", dir)...)
		_, err := os.Stat(dir)
		return code, out, err == nil
	}
	if code, out, isWritten := restore(); code != exit.OK || !isWritten ||
		!strings.Contains(out, "other machines (m1 and m2)") {
		t.Errorf("before the damage: got code %d, %s", code, out)
	}
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	content[bytes.LastIndex(content, []byte("xxxx"))] ^= 1 // in the row of m2
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out, isWritten := restore(); code != exit.Corrupt || isWritten ||
		!strings.Contains(out, "1 of 2 named machines cannot be restored (m2)") {
		t.Errorf("got code %d, a directory: %v, %s", code, isWritten, out)
	}
	if code, out, isWritten := restore("--partial"); code != exit.OK || !isWritten ||
		!strings.Contains(out, "lacks m2") || !strings.Contains(out, "other machines (m1)") {
		t.Errorf("with --partial: got code %d, %s", code, out)
	}
}
