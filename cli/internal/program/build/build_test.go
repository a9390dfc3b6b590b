package build

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestClientsHaveTheVersionOfTheRelease checks the files from which pip and npm take the version
// when they install from a clone.
func TestClientsHaveTheVersionOfTheRelease(t *testing.T) {
	for path, format := range map[string]string{
		"transport/sdk/python/backend.py":       "\nVERSION = %q\n",
		"transport/sdk/javascript/package.json": `"version": %q`,
	} {
		text, err := os.ReadFile("../../../../" + path)
		if err != nil {
			t.Fatal(err)
		}
		if want := fmt.Sprintf(format, Release); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %s", path, strings.TrimSpace(want))
		}
	}
}
