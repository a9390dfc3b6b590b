package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// endLines is how much of the log of a node that has ended is printed, before and after a crash.
const endLines = 20

// endOf returns the end of a log. After a crash that is its cause, without the stacks of the other
// goroutines.
func endOf(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	end := len(lines)
	for i, line := range lines {
		if strings.HasPrefix(line, "fatal error:") || strings.HasPrefix(line, "panic:") {
			end = i
			break
		}
	}
	return strings.Join(lines[max(end-endLines, 0):min(end+endLines, len(lines))], "\n")
}

// processorTime returns the time for which all nodes have run.
func (s *site) processorTime() (sum time.Duration) {
	for _, n := range s.Members() {
		sum += testcluster.ProcessorTime(n.PID())
	}
	return sum
}

// profile saves profiles of each node until stop is called, if the options ask for that.
func (s *site) profile(ctx context.Context, o options, row string) (stop func() error) {
	var stops []func()
	var err error
	o.hold /= 2 // the profile of the processors has to end before the row
	for i := 0; o.profiles != "" && i < siteNodes && err == nil; i++ {
		dir := filepath.Join(o.profiles, strings.ReplaceAll(row, " ", "-"), fmt.Sprint("node", i+1))
		if err = os.MkdirAll(dir, 0o755); err == nil {
			stops = append(stops, saveProfiles(ctx, o, s.address(i), s.root, dir))
		}
	}
	return func() error {
		for _, stop := range stops {
			stop()
		}
		return err
	}
}
