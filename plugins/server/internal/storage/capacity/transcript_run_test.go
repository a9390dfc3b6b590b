package capacity_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write the output of transcripts into testdata")

// TestTranscripts runs the transcripts in testdata. As in core/raft, a transcript consists of
// blocks: steps, a line ----, and the output up to a blank line. # begins a comment.
//
// A transcript types in what the nodes measure. Nothing follows from a verdict: an admitted write
// grows no machine, and a snapshot that is asked for is not taken. Sizes are written as 100,
// 1.5KiB, 28MiB-1, 10GiB, or 70%, which is of 1 GiB. NODES is a list such as 1,2,3. The cluster has
// the nodes 1 to 9. Options of node and machine last until they are set again.
//
// Measurements:
//
//	node NODES          These nodes run a guard. Without memory or disk, that limit is unknown.
//	  memory= heap=       the limit, and what is in use beside the Lua machines
//	  disk=               the size; 64MiB has a reserve of 8MiB, and a unit of 512KiB
//	  free=               the free space, with the ballast of 4 units that a node makes if it can
//	  foreign=            instead: what other programs take; the replicas take their files
//	  store= reusable=    what the store needs for itself, and its free pages
//	  inodes= writes=     the free inodes; ok, full (the log waits) or fail (no file is made)
//	  heartbeat=          the rounds between two heartbeats, which followers get unasked
//	machine NAME        A replica on each node that runs, or on=NODES. "default" is that machine.
//	  voters= leader=     1,2,3 and 1 at first; also learners=, joining=, outgoing=
//	  term=               the term of the leader
//	  old=yes             its group is below core.ServedLevel
//	  afresh=yes          each command is judged as the first of a term, so that its bound shows
//	  kind=               lua, go or closed; with= and without= name fields of session.Contract
//	  size= events=       its state, and its events
//	  rows= idle= past=   memory of its rows (else size), of deleted rows, and of old versions
//	  per-entry= holds=   memory that recent entries have added; that of a machine in Go
//	  snapshot= log=      its files; failed=yes: its last snapshot could not be written
//	  keys= replies=      the results that it keeps
//	  applied= unapplied= its newest applied entry, and how many follow it in the log
//	  saved= known=       the index of its snapshot; the commit index, if the leader does not run
//	  refused= peak=      told once: growth that a bound has refused; the most that a call took
//	  working=yes         it converts rows
//	  braked=yes          it has no memory to apply the next command
//	drop NAME           The replicas are removed.
//	save NAME SIZE      A snapshot is written, if it fits, and takes free space.
//
// Other nodes. One that runs sends its own reports. One that does not repeats, at once and after
// each round, what these steps have last said; "none" ends that.
//
//	report NODES        used= peak= memory=1GiB leaders=1, free= disk=64MiB files=0 short=yes,
//	                    reserve= twice=yes inodes=0; format=, length= or term= make it odd
//	claim NODES NAME    stalled (it has no room for the leader's state), or catching-up
//	order NODES NAME    excluded or counted, with applied= since= peak= memory= snapshot= size=
//	down NODES          They are frozen and cut off; "unheard": and were never heard. up ends it.
//	restart NODES       They begin again with a new guard.
//
// Events. They happen on the leader or on the first node that runs, or on=NODE. x10 repeats them.
//
//	round [N]           200 ms pass. The first round of a node is its start.
//	write NAME SIZE     A command that is expected to grow the state, and may be "unboundable".
//	update, delete      The same for one that is expected to keep the size, or to shrink it.
//	timer, answer       A deferred command, which shrinks unless "growing", and waits for needs=.
//	session NAME SIZE   A request without a command.
//	append NAME SIZE..  A message for each size, with entries=1 from= commit= kind=command.
//	                    The node behind the guard takes all of them, or takes=N.
//	chunk NAME SIZE     A part of a snapshot of this size, at index=.
//	apply NAME          Prints how many commands the replica may apply at a time.
//	status [NAME]       Prints the status of a replica, or of the node.
//
// A round prints what has changed, by node, and in which rounds of the block if there were several.
// show and hide choose the topics: reliefs, orders, stalls and log are shown at first; reports,
// checkpoints, watch and kept are not, nor are the texts of refusals. A size with decimals is
// rounded. A block without output prints ok. The flag -rewrite records the actual output.
func TestTranscripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got, err := run(string(text))
			if err != nil {
				t.Fatalf("%s:%v", file, err)
			}
			if !*rewrite {
				compare(t, file, got, string(text))
			} else if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// run returns a transcript with the actual output of its steps.
func run(text string) (string, error) {
	c, isOutput := newCluster(), false
	var lines []string
	for i, line := range strings.Split(strings.TrimRight(text, "\n"), "\n") {
		if isOutput = isOutput && line != ""; isOutput {
			continue
		}
		lines = append(lines, line)
		switch {
		case line == "----":
			if len(c.output) == 0 {
				c.print("ok")
			}
			lines, c.output, isOutput = append(lines, c.output...), nil, true
			c.blockAt = c.rounds
		case line != "" && line[0] != '#':
			if err := c.do(line); err != nil {
				return "", fmt.Errorf("%d: %s: %w", i+1, line, err)
			}
		}
	}
	if !isOutput {
		return "", fmt.Errorf("%d: the last steps have no output", len(lines))
	}
	return strings.Join(lines, "\n") + "\n", nil
}

// compare reports the first line that differs.
func compare(t *testing.T, file, got, want string) {
	gotLines, wantLines := strings.Split(got+"the end", "\n"), strings.Split(want+"the end", "\n")
	for i := range min(len(gotLines), len(wantLines)) {
		if gotLines[i] != wantLines[i] {
			t.Errorf("%s:%d:\n got %s\nwant %s", file, i+1, gotLines[i], wantLines[i])
			return
		}
	}
}
