package librarytest

import (
	"fmt"
	"regexp"
	"strings"
)

// The Go runtime and the race detector report a crash only as text, which this file reads.
var (
	// unsafeAccess matches the messages of the runtime and of the race detector.
	unsafeAccess = regexp.MustCompile(`concurrent map [a-z ]+|DATA RACE`)
	// frame matches a function in a stack, and its file and line.
	frame = regexp.MustCompile(`(?m)^ *(\S+)\(.*\)\n\s+(.+\.go:\d+)`)
)

// explainEnd returns the verdict about a process that has ended in parallel calls.
func explainEnd(e *exitError) error {
	at := unsafeAccess.FindStringIndex(e.output)
	if at == nil {
		return fmt.Errorf("calls in several goroutines have ended the process: %w", e)
	}
	place := ""
	for _, f := range frame.FindAllStringSubmatch(e.output[at[1]:], -1) {
		if !strings.HasPrefix(f[1], "runtime.") && !strings.HasPrefix(f[1], "internal/") {
			place = fmt.Sprintf(" in %s at %s", f[1], f[2])
			break
		}
	}
	return fmt.Errorf("calls in several goroutines share data without a lock, which can end a node: "+
		"%q%s. Guard the data with a sync.Mutex, or fill it before the first call",
		e.output[at[0]:at[1]], place)
}
