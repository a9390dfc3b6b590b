package tidy

import (
	"regexp"
	"testing"
)

// published matches a command that asks a registry or GitHub for Tidelock.
var published = regexp.MustCompile(`\bgo (get|install|run)\b.*tidelock-raft\S*@\S+|` +
	`\b(pip3? install|uv add|npm (install|i)|yarn add|docker pull)( -\S+)* tidelock(\s|$|[=@:])|` +
	`(https://|git@)github\.com[/:]tidelock-raft`)

// TestNoPageNeedsAPublishedTidelock holds while no module, image or package is published.
func TestNoPageNeedsAPublishedTidelock(t *testing.T) {
	for line, want := range map[string]bool{
		"go install github.com/tidelock-raft/tidelock/cli/tidelock@latest": true,
		"git clone https://github.com/tidelock-raft/tidelock":              true,
		"pip install -U tidelock":                                          true,
		"docker pull tidelock:0.6":                                         true,
		"npm install ~/tidelock/transport/sdk/javascript":                  false,
		`import "github.com/tidelock-raft/tidelock/core"`:                  false,
	} {
		if got := published.MatchString(line); got != want {
			t.Errorf("%s: matches %t, want %t", line, got, want)
		}
	}
	for path, page := range read(t, ".md") {
		if found := published.FindAllString(page, -1); found != nil {
			t.Errorf("%s needs a published Tidelock: %q", path, found)
		}
	}
}
