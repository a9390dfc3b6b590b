package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins"
)

// mention matches a flag, or an option of a plugin, in a message. These are names and not wording:
// explain locates those that the user reads, also in the errors of plugins from other modules.
var mention = quote.Pattern(`--([a-z][a-z0-9.-]*[a-z0-9])` +
	`|(transport|store|machine|api) ([\w-]+): option ([\w.-]+)`)

// flagsIn returns the flags that an error is about.
func flagsIn(err error) (names []string) {
	if unknown, ok := errors.AsType[*plugins.UnknownError](err); ok {
		names = append(names, string(unknown.Kind))
	}
	for _, m := range mention().FindAllStringSubmatch(err.Error(), -1) {
		names = append(names, cmp.Or(m[1], strings.Join(m[2:], ".")))
	}
	return names
}

// explain adds to an error of usage where the file sets the flags that it names.
func (s *settings) explain(err error) error {
	if exit.Of(err) != exit.Usage || s.file.Path == "" {
		return err
	}
	var locations []string
	for _, name := range flagsIn(err) {
		location := s.origins[name].location
		if text := name + ": " + location; strings.HasPrefix(location, s.file.Path+":") &&
			!slices.Contains(locations, text) {
			locations = append(locations, text)
		}
	}
	if len(locations) == 0 {
		return err
	}
	return exit.Mark(fmt.Errorf("%w (%s)", err, strings.Join(locations, "; ")), exit.ErrUsage)
}
