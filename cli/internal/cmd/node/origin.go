package node

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins"
)

// flagsOf returns the flags that an error is about.
func (s *settings) flagsOf(err error) (names []string) {
	if e, ok := errors.AsType[*flagError](err); ok {
		names = append(names, e.flags...)
	}
	if e, ok := errors.AsType[*plugins.UnknownError](err); ok {
		names = append(names, string(e.Kind))
	}
	if e, ok := errors.AsType[*plugins.OptionError](err); ok { // it has no field for the plugin
		for _, name := range slices.Sorted(maps.Keys(s.origins)) {
			if strings.HasSuffix(name, "."+e.Name) && (e.Value == "" || e.Value == s.String(name)) {
				names = append(names, name)
			}
		}
	}
	return names
}

// explain adds to an error of usage where the file sets the flags that it is about.
func (s *settings) explain(err error) error {
	if exit.Of(err) != exit.Usage || s.file.Path == "" {
		return err
	}
	var locations []string
	for _, name := range s.flagsOf(err) {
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
