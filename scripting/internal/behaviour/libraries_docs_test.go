package behaviour

import (
	"os"
	"regexp"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/libraries"
)

// TestExamplesOfLibrariesRun loads each example as a script, which runs its assertions. The
// page must have an example of each library, and describe each function.
func TestExamplesOfLibrariesRun(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/reference/libraries.md")
	if err != nil {
		t.Fatal(err)
	}
	all := ""
	for _, found := range regexp.MustCompile("(?s)```lua\n(.*?)```").FindAllSubmatch(manual, -1) {
		text := string(found[1])
		all += text
		if !strings.Contains(text, "commands =") {
			text += `return { name = "m", version = 1, commands = { f = function() end } }`
		}
		source := Source{Name: "manual.lua", Text: []byte(text)}
		_, err := New(source, Config{Language: NewestLanguage})
		if err != nil {
			t.Errorf("%v\n%s", err, text)
		}
	}
	for _, id := range libraries.List() {
		l, _ := libraries.Builtin(id.Name, id.Version)
		if !strings.Contains(all, `library("`+id.Name+`"`) {
			t.Errorf("the manual lacks an example of %s", id.Name)
		}
		for name := range l.Functions {
			row := regexp.MustCompile(`(?m)^\|[^|]*\b` + id.Name + `\.` + name + `\(`)
			if !row.Match(manual) {
				t.Errorf("the manual lacks a description of %s.%s", id.Name, name)
			}
		}
	}
}
