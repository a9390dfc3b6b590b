package plugins

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/librarytest"
	"github.com/tidelock-raft/tidelock/core/machinetest"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/persisttest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
)

// TestSuitesSkipWhatTheyCannotCheck reads the verdict of go test from another process. Package
// transporttest has the same test for its suite.
func TestSuitesSkipWhatTheyCannotCheck(t *testing.T) {
	const variable = "PLUGINS_SUITE"
	suites := map[string]func(){ // by a check that does not apply to the subject
		"PowerCut": func() {
			open := func(vfs.FS, string) (core.Store, error) { return memory.New(), nil }
			persisttest.Run(t, persisttest.Subject{Open: open, Volatile: true})
		},
		"QueryReads": func() {
			machinetest.Run(t, machinetest.Subject{Open: func() (core.StateMachine, error) {
				return gomachine.New(gomachine.Spec{
					Name: "idle", State: 0, Commands: map[string]any{"wait": func(*int) {}},
				})
			}, Commands: [][]byte{{0}, {1}}})
		},
		"Frozen": func() {
			functions := map[string]core.LibraryFunction{"nothing": {
				Price: func([]byte) int64 { return 1 },
				Call:  func(dst, _ []byte) ([]byte, error) { return dst, nil },
			}}
			librarytest.Run(t, librarytest.Subject{Library: core.Library{
				Functions: functions, Examples: []core.LibraryExample{{Function: "nothing"}},
			}})
		},
	}
	if check := os.Getenv(variable); check != "" {
		suites[check]()
		return
	}
	for check := range suites {
		name := t.Name() + "/" + check
		child := exec.Command(os.Args[0], "-test.v", "-test.run="+name+"$")
		child.Env = append(os.Environ(), variable+"="+check)
		out, err := child.CombinedOutput()
		for _, want := range []string{"--- SKIP: " + name + " ", "not checked: "} {
			if err != nil || !strings.Contains(string(out), want) {
				t.Errorf("got %v\n%s\nwant %q", err, out, want)
			}
		}
	}
}
