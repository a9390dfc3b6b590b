package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// goFile matches an example that is a whole file of Go, and the name of its package.
var goFile = regexp.MustCompile("(?s)```go\n((?://[^\n]*\n)?package (\\w+)\n.*?)```")

// TestNewPluginsWork tests the module of each kind without a network, and follows the advice of
// tidelock new to a node that answers.
func TestNewPluginsWork(t *testing.T) {
	for kind, call := range map[string]string{
		"store": "put x 1", "transport": "put x 1", "machine": "put x 1",
		"library": `add ann '"4242424242424242"'`,
	} {
		t.Run(kind, func(t *testing.T) {
			output := outsideTheClone(t, ownAddress(), lineByLine("export GOPROXY=off\n"+
				"next=$(tidelock new my-cards --plugin "+kind+" | sed -n 's/^next: //p')\n"+
				"(cd my-cards && go test -v && go build && test -z \"$(gofmt -l .)\")\n"+
				"eval \"$next\" &\n"+
				"tidelock call "+call))
			if !strings.Contains(output, "--- PASS: TestConformance/") {
				t.Errorf("no check has passed:\n%s", output)
			}
			if kind == "transport" && strings.Contains(output, "--- SKIP") {
				t.Errorf("it does not reach grade A:\n%s", output)
			}
		})
	}
}

// TestPluginsOfTheGuideKeepTheirContracts follows the pages on writing plugins in a module of its
// own: it saves and copies the files, runs their tests, builds the binary and starts a node.
func TestPluginsOfTheGuideKeepTheirContracts(t *testing.T) {
	blocks := examplesOf(readPage(t, "plugins/writing-plugins.md"), "sh")
	begin, _ := cutLastLine(blocks[0])
	script := lineByLine(begin)
	for _, page := range pagesIn(t, "plugins") {
		if page != "plugins/embedding.md" { // it has a module of its own; see TestEmbeddingGuideWorks
			script += savingPlugins(readPage(t, page))
		}
	}
	checks, node := cutLastLine(blocks[1])
	script += "unset BROKER\n" + lineByLine(checks) + node + " &\n" +
		lineByLine("./cards client put x 1\n./cards log purge --confirm")

	output := outsideTheClone(t, ownAddress(), script)
	for name, want := range map[string]string{
		"counted":   "PASS: TestConformance/Erase",
		"filestore": "PASS: TestConformance/PowerCut ",
		"bus":       "PASS: TestConformance/TLS ",
		"verbs":     "PASS: TestOutcomes ",
	} {
		before, _, passed := strings.Cut(output, "\nok  \texample.org/cards/"+name)
		log := before[strings.LastIndex(before, "\nok  \t")+1:]
		if !passed || !strings.Contains(log, want) || strings.Contains(log, "--- SKIP") {
			t.Errorf("got for %s\n%s\nwant it to pass with %q, and to skip nothing", name, log, want)
		}
	}
}

// savingPlugins returns a script that saves the Go files of a page, and copies the examples that
// the page tells its reader to copy.
func savingPlugins(page string) (script string) {
	for _, file := range goFile.FindAllStringSubmatch(page, -1) {
		dir, name := file[2], file[2]+".go"
		if dir == "main" {
			dir = "."
		} else if strings.Contains(file[1], `"testing"`) {
			name = dir + "_test.go"
		}
		script += "mkdir -p " + dir + "\n" + saving(dir+"/"+name, "go", file[1])
	}
	for _, block := range examplesOf(page, "sh") {
		if strings.Contains(block, "cp ~/tidelock/examples/") {
			script += lineByLine(block)
		}
	}
	return script
}

// TestPageOnStoresQuotesItsExample checks the blocks of Go that are not whole files.
func TestPageOnStoresQuotesItsExample(t *testing.T) {
	var tested string
	for _, name := range []string{"filestore.go", "filestore_test.go"} {
		source, err := os.ReadFile(filepath.Join(manual, "../examples/filestore", name))
		if err != nil {
			t.Fatal(err)
		}
		tested += string(source)
	}
	excerpts := examplesOf(goFile.ReplaceAllString(readPage(t, "plugins/stores.md"), ""), "go")
	if len(excerpts) == 0 {
		t.Fatal("the page has no excerpts")
	}
	for _, excerpt := range excerpts {
		if !strings.Contains(tested, excerpt) {
			t.Errorf("examples/filestore lacks\n%s", excerpt)
		}
	}
}
