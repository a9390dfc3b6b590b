package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// transcript matches an example with commands and their output.
	transcript = regexp.MustCompile("(?s)```console\n.*?```")
	// incidental matches output that depends on the run: digests, dates, times, sizes and positions.
	incidental = regexp.MustCompile(`\b([0-9a-f]{8,}|\d{4}-\d\d-\d\dT[\d:.]+Z|[\d.]+[µm]?s|` +
		`\d{3,} bytes|(term|bytes|node|files)=\d+)\b`)
	// listed matches a row of machine list. Any node can lead.
	listed = regexp.MustCompile(`^(\S+ +ready) +\d .*`)
	// excerpt matches the start of an example that is not saved as a file.
	excerpt = regexp.MustCompile("([^`].\n\n```)(ini|lua)\n")
	// confirmed matches a recovery with the code of its plan.
	confirmed = regexp.MustCompile(`(?m)^\$ (tidelock recover .*) (--destroyed \S+ --confirm) \w+$`)
)

// The pages of docs whose transcripts a test runs.
var (
	plainGuides  = []string{"routes.md", "tutorial.md"}
	redisGuides  = []string{"job-queues.md", "redis.md"}
	scriptGuides = []string{
		"clients.md", "data.md", "dev.md", "grpc.md", "guarantees.md", "http.md", "kv.md", "lua.md",
		"modelling.md", "script-changes.md", "script-tests.md", "services.md", "statistics.md", "up.md",
	}
	clusterGuides = []string{
		"access.md", "backups.md", "configuration.md", "deploy.md", "diagnose.md", "machines.md",
		"membership.md", "memory.md", "monitoring.md", "plugins.md", "recover.md", "space.md", "tls.md",
		"ui.md", "upgrade.md",
	}
)

// TestEveryGuideHasAnExampleThatRuns checks the pages that the README lists before the reference.
// A test of a transcript fails if its page has no command.
func TestEveryGuideHasAnExampleThatRuns(t *testing.T) {
	readme, err := os.ReadFile("../../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, tables, _ := strings.Cut(string(readme), "\n## Manual\n")
	tables, _, _ = strings.Cut(tables, "\n| Reference |")
	guides := regexp.MustCompile(`\(docs/([\w-]+\.md)\)`).FindAllStringSubmatch(tables, -1)
	if len(guides) == 0 {
		t.Fatal("the README lists no guides")
	}
	covered := slices.Concat(plainGuides, redisGuides, scriptGuides, clusterGuides, []string{
		"concepts.md",        // not a guide: it defines terms
		"go.md",              // TestGoPageShowsCodeThatRuns of package examples
		"writing-plugins.md", // TestLibraryOfTheGuideKeepsItsContract
	})
	for _, guide := range guides {
		if !slices.Contains(covered, guide[1]) {
			t.Errorf("no test runs an example of %s", guide[1])
		}
	}
	t.Logf("%d pages", len(guides))
}

// TestGuidesToClustersAreTrue is TestPagesAreTrue for the pages on running a cluster. They show
// real output, of which it ignores what is incidental.
func TestGuidesToClustersAreTrue(t *testing.T) {
	for _, page := range clusterGuides {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile("../../../../docs/" + page)
			if err != nil {
				t.Fatal(err)
			}
			text = excerpt.ReplaceAll(text, []byte("${1}text\n"))
			follow(t, transcript.ReplaceAllStringFunc(string(text), repeatable))
		})
	}
}

// repeatable returns a transcript that holds for every run.
func repeatable(example string) string {
	var text strings.Builder
	for line := range strings.Lines(example) {
		if !strings.HasPrefix(line, "$ ") {
			line = listed.ReplaceAllString(incidental.ReplaceAllString(line, "…"), "$1 …")
			line = strings.Replace(line, " --join", "… --join", 1) // --bind, for the test's address
		}
		text.WriteString(confirmed.ReplaceAllString(line,
			`$$ $1 $2 $$($1 --plan | grep -oPm1 -e '--confirm \K\w+')`))
	}
	return text.String()
}

// TestLibraryOfTheGuideKeepsItsContract runs the test that writing-plugins.md shows on the library
// that it shows.
func TestLibraryOfTheGuideKeepsItsContract(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/writing-plugins.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```go\n((?://[^\n]*\n)?package luhn\n.*?)```").
		FindAllSubmatch(page, -1)
	if len(blocks) != 2 {
		t.Fatalf("got %d files of package luhn, want the library and its test", len(blocks))
	}
	dir := t.TempDir()
	files := []string{filepath.Join(dir, "luhn.go"), filepath.Join(dir, "luhn_test.go")}
	for i, file := range files {
		if err := os.WriteFile(file, blocks[i][1], 0o600); err != nil {
			t.Fatal(err)
		}
	}
	test := exec.Command("go", "test", "-vet=off", files[0], files[1])
	if output, err := test.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
}
