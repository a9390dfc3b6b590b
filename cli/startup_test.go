package cli

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestPackagesAllocateLittleBeforeMain reads the runtime's report of the initialization. Every run
// of the program pays for that memory, mostly in page faults.
func TestPackagesAllocateLittleBeforeMain(t *testing.T) {
	const module, maxBytes = "github.com/tidelock-raft/tidelock/", 500_000
	self := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
	self.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	report, err := self.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, report)
	}
	total := 0
	for line := range strings.Lines(string(report)) {
		var name string
		var start, clock float64
		var bytes int
		_, err := fmt.Sscanf(line, "init %s @%f ms, %f ms clock, %d bytes", &name, &start, &clock, &bytes)
		if err == nil && strings.HasPrefix(name, module) {
			total += bytes
			t.Log(bytes, name)
		}
	}
	if total == 0 || total > maxBytes {
		t.Errorf("got %d bytes, want 1 to %d; see quote.Pattern and sync.OnceValue", total, maxBytes)
	}
}
