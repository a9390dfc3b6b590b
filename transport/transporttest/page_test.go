package transporttest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/codec"
)

// TestPageHasEveryCheckAndLimit keeps the rules for a transport of messages complete.
func TestPageHasEveryCheckAndLimit(t *testing.T) {
	page, err := os.ReadFile("../../docs/plugins/transports.md")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		fmt.Sprintf("may hold %d MiB", maxHeldBytes>>20),
		fmt.Sprintf("a burst of %d,%03d messages", longestBurst/1000, longestBurst%1000),
		fmt.Sprintf("frames of up to %d MiB", codec.DefaultFrameBytes>>20),
		fmt.Sprintf("set %v s or %v h", brief.Seconds(), endless.Hours()),
		fmt.Sprintf("the %v s that a check waits", defaultPatience.Seconds()),
		"`" + brokerOption + "`",
	}
	for _, c := range Plugin("", nil).Checks() {
		want = append(want, "`"+c.Name+"`")
	}
	for _, text := range want {
		if !strings.Contains(string(page), text) {
			t.Errorf("the page lacks %q", text)
		}
	}
}
