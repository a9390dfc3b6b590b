package node

import (
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// discovers reports whether --discover is set.
func (s *settings) discovers() bool { return args.List(s.String("discover")) != "" }

// addDiscovery sets Discovery, and leaves the default of --bind to it.
func (s *settings) addDiscovery(config *server.Config) error {
	d := server.Discovery{
		Names: split(args.List(s.String("discover"))), Learner: s.Bool("learner"),
		Listen: args.Address(s.String("discover-listen")), ReplaceAfter: s.Duration("replace-after"),
	}
	switch _, isSet := s.origins["replace-after"]; {
	case !isSet:
		d.ReplaceAfter = 0 // votes and replicas have different defaults
	case d.ReplaceAfter < 0:
		return badFlag("replace-after", " must not be negative, got %v", d.ReplaceAfter)
	case d.ReplaceAfter == 0:
		d.ReplaceAfter = -1 // zero is the default
	}
	if _, isSet := s.origins["bind"]; s.discovers() && !isSet {
		config.Bind = ""
	}
	if s.discovers() || d.Learner || d.Listen != "" {
		config.Discovery = d
	}
	return nil
}

// warnOfIdleDiscovery warns of the options that have no effect with or without --discover.
func (s *settings) warnOfIdleDiscovery(c server.Config) {
	if _, isSet := s.origins["replace-after"]; isSet && !s.discovers() {
		c.Log.Warn("an option is not used without --discover", "option", "replace-after")
	}
	if s.discovers() && s.id() == 0 && len(s.file.Nodes) > 0 {
		c.Log.Warn("a section is not used with --discover and no --id", "section", "[nodes]")
	}
}
