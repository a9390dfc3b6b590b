package transporttest

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/codec"
)

// TestCommentHasEveryCheckAndLimit keeps the rules for a transport of messages complete.
func TestCommentHasEveryCheckAndLimit(t *testing.T) {
	source, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	comment := strings.Join(strings.Fields(strings.ReplaceAll(string(source), "//", "")), " ")
	want := []string{
		fmt.Sprintf("may hold %d MiB", maxHeldBytes>>20),
		fmt.Sprintf("a burst of %d,%03d messages", longestBurst/1000, longestBurst%1000),
		fmt.Sprintf("frames of up to %d MiB", codec.DefaultFrameBytes>>20),
		fmt.Sprintf("set %v s or %v h", brief.Seconds(), endless.Hours()),
		fmt.Sprintf("the %v s that a check waits", defaultPatience.Seconds()),
		strconv.Quote(brokerOption),
	}
	for _, text := range want {
		if !strings.Contains(comment, text) {
			t.Errorf("the package comment lacks %q", text)
		}
	}
	for _, c := range Plugin("", nil).Checks() {
		if !regexp.MustCompile(`\((\w+, )*` + c.Name + `[,)]`).MatchString(comment) {
			t.Errorf("the package comment lacks the check %s", c.Name)
		}
	}
}
