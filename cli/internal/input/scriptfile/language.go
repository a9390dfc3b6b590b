package scriptfile

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting"
)

// LanguageFlag is the flag of commands that run a script without a cluster; see Language.
// It is hidden, because only an upgraded cluster has an older language: script upgrade names it.
func LanguageFlag() cli.Flag {
	return &cli.IntFlag{
		Name: "language", Value: scripting.NewestLanguage, Hidden: true,
		Usage: fmt.Sprintf("`VERSION` of the language, %d to %d; script show prints that of a cluster",
			scripting.OldestLanguage, scripting.NewestLanguage),
	}
}

// Language returns the value of LanguageFlag. The error is exit.ErrUsage.
func Language(c *cli.Context) (uint32, error) {
	n := c.Int("language")
	if n < scripting.OldestLanguage || n > scripting.NewestLanguage {
		return 0, exit.Usagef("--language must be from %d to %d, got %d", scripting.OldestLanguage,
			scripting.NewestLanguage, n)
	}
	return uint32(n), nil
}
