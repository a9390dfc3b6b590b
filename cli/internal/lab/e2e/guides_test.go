package e2e

import (
	"io/fs"
	"os"
	"path"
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

// manual is the folder of the pages.
const manual = "../../../../docs"

// redisGuide needs redis-cli, so only a test with the tag redis runs it.
const redisGuide = "clients/redis.md"

// The folders of the manual, by the test that runs their transcripts.
var (
	plainFolders   = []string{"start"}
	scriptFolders  = []string{"scripts", "clients", "reference"}
	clusterFolders = []string{"operate"}
)

// readPage returns the text of a page, such as start/tutorial.md.
func readPage(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(manual, page))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// pagesIn returns the pages of some folders of the manual.
func pagesIn(t *testing.T, folders ...string) (pages []string) {
	t.Helper()
	for _, folder := range folders {
		found, err := fs.Glob(os.DirFS(manual), path.Join(folder, "*.md"))
		if err != nil {
			t.Fatal(err)
		}
		pages = append(pages, found...)
	}
	if len(pages) == 0 {
		t.Fatalf("the folders %q have no pages", folders)
	}
	return pages
}

// guidesIn returns the pages of some folders that have a transcript, and need no other program.
func guidesIn(t *testing.T, folders ...string) []string {
	t.Helper()
	return slices.DeleteFunc(pagesIn(t, folders...), func(page string) bool {
		_, isExcused := testedElsewhere[page]
		return page == redisGuide || isExcused || !transcript.MatchString(readPage(t, page))
	})
}

// testedElsewhere has the guides that no test of transcripts runs, with the reason.
var testedElsewhere = map[string]string{
	"start/concepts.md":     "it defines terms",
	"clients/go.md":         "TestGoPageShowsCodeThatRuns of package examples",
	"operate/containers.md": "examples/docker/test.sh and the tests of examples/kubernetes",
	jsonGuide:               "json_guide_test.go",
}

// TestEveryGuideHasAnExampleThatRuns checks that each guide has a transcript, and that each
// transcript is in a folder that a test runs.
func TestEveryGuideHasAnExampleThatRuns(t *testing.T) {
	tested := slices.Concat(plainFolders, scriptFolders, clusterFolders)
	for _, page := range pagesIn(t, ".", "*") {
		_, isExcused := testedElsewhere[page]
		folder, hasTranscript := path.Dir(page), transcript.MatchString(readPage(t, page))
		switch isTested := slices.Contains(tested, folder); {
		case hasTranscript && !isTested:
			t.Errorf("no test runs the transcripts of %s", page)
		case !hasTranscript && isTested && folder != "reference" && !isExcused:
			t.Errorf("the guide %s has no transcript", page)
		}
	}
}

// TestGuidesToClustersAreTrue is TestPagesAreTrue for the pages on running a cluster. They show
// real output, of which it ignores what is incidental.
func TestGuidesToClustersAreTrue(t *testing.T) {
	for _, page := range guidesIn(t, clusterFolders...) {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			text := excerpt.ReplaceAllString(readPage(t, page), "${1}text\n")
			follow(t, transcript.ReplaceAllStringFunc(text, repeatable))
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
