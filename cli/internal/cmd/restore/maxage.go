package restore

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// checkMaxAge checks the flag --max-age.
func checkMaxAge(c *cli.Context) error {
	switch limit := c.Duration("max-age"); {
	case !c.IsSet("max-age"):
	case !c.Bool("plan"):
		return exit.Usagef("--max-age needs --plan")
	case limit <= 0:
		return exit.Usagef("--max-age must be positive, got %v", limit)
	}
	return nil
}

// checkAge returns exit.ErrUnhealthy if a state is older than limit, unless that is zero.
func checkAge(s *plannedState, limit time.Duration) error {
	age := time.Duration(s.AgeMS) * time.Millisecond
	if limit == 0 || age <= limit {
		return nil
	}
	return exit.Mark(fmt.Errorf("the newest state is %v old, and --max-age is %v: see tidelock "+
		"cluster why", age.Round(time.Second), limit), exit.ErrUnhealthy)
}
