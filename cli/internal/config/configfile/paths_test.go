package configfile

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
)

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestInputsAreAlsoFoundBesideTheFile(t *testing.T) {
	t.Chdir(t.TempDir())
	dir := t.TempDir()
	write(t, "both", "")
	for _, name := range []string{"both", "beside", "kv"} {
		write(t, filepath.Join(dir, name), "")
	}
	beside := filepath.Join(dir, "beside")
	known := Keys("", args.Input(Text("script"), "kv"), Text("data"), args.Input(Text("api.tls.ca")),
		args.Input(Text("gateway.tls.key")), args.Input(Text("service.*.secret_file")))
	for text, want := range map[string]string{
		"script = beside": beside, "script = both": "both", "script = none": "none",
		"script = kv": "kv", "data = beside": "beside", "persistent_state_path = beside": "beside",
		"[api.tls]\nca = beside": beside, "[gateway.tls]\nkey = beside": beside,
		"[service.a]\nsecret_file = beside": beside,
	} {
		f, err := Read(write(t, filepath.Join(dir, "c.ini"), text), known)
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range f.Named {
			f.Settings = append(f.Settings, n.Setting)
		}
		if got := f.Settings[0].Value; got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
