package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// ofThisRun matches output that differs from run to run, behind the name that stays: values in JSON
// and after an equals sign, the ids and times of timers, dates, and the columns of latencies.
var ofThisRun = regexp.MustCompile(`("(?:index|next|retry|revision|timer|digest)":)` +
	` ?"?\[?[\w-]+"?|` +
	`\b((?:revision|ttl|timer|memory)=)[\w.-]+|^(ID) +|^\d{13}-.*Z|^\d{4}-\S+Z|` +
	`(P50) +P99 +|(?:[\d.]+µs +){2}`)

// TestGuidesToScriptsAndClientsAreTrue is TestPagesAreTrue for the pages on writing and calling a
// machine.
func TestGuidesToScriptsAndClientsAreTrue(t *testing.T) {
	for _, page := range guidesIn(t, scriptFolders...) {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			followGuide(t, page)
		})
	}
}

// followGuide runs the examples of a page of docs. It leaves out configuration and Lua that are not
// saved as a file; the tests of package behaviour run such Lua.
func followGuide(t *testing.T, page string) {
	examples, err := filepath.Abs("../../../../examples")
	if err != nil {
		t.Fatal(err)
	}
	page = strings.NewReplacer(
		"--script examples", "--script "+examples,
		"timeout 5 python3 examples/queue/worker.py http://127.0.0.1:8101", // until two jobs are done
		"python3 "+examples+"/queue/worker.py http://127.0.0.1:8101 & "+
			"SECONDS=0; until ((SECONDS > 60)) || tidelock query counts | grep -q 'leased\":0.*ing\":0'; "+
			"do sleep 0.1; done; kill $!",
		// follow replaces the address. redis-cli has no time limit of its own.
		"$ redis-cli", fmt.Sprint("$ timeout ", Patience.Seconds(), " redis-cli -h 127.0.0.1"),
		"curl ", "curl -H 'Raft-Timeout: 60s' ", // a busy machine may need more than the default
	).Replace(readPage(t, page))
	parts := strings.Split(page, "```") // text and examples by turns
	for i := 1; i < len(parts); i += 2 {
		language, _, _ := strings.Cut(parts[i], "\n")
		if (language == "lua" || language == "ini") && !fileName.MatchString(parts[i-1]) {
			parts[i] = ""
		}
		lines := strings.Split(parts[i], "\n")
		for j, line := range lines {
			if lines[0] == "console" && !strings.HasPrefix(line, "$ ") {
				lines[j] = ofThisRun.ReplaceAllString(line, "$1$2$3$4…")
			}
		}
		parts[i] = strings.Join(lines, "\n")
	}
	follow(t, strings.Join(parts, "```"))
}
