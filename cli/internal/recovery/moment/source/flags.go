// Package source reads the log that a command replays: from a running cluster, from the data
// directory of a stopped node, or the archived log beside scheduled backups. It also has the flags
// that name a source and a moment.
//
// Read next: source.go and log.go; nodes.go, stopped.go and archive.go for the three sources; and
// join.go for a log that reaches up to the present.
package source

import (
	"cmp"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/pluginflags"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

const assumeIdle = "assume-idle"

// Flags are the flags that Parse reads, for a command that restores.
func Flags() []cli.Flag { return FlagsTo("restore", "the latest that the source has") }

// FlagsTo is Flags for a command that does something else with the state. otherwise describes its
// time without the flags.
func FlagsTo(verb, otherwise string) []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "at", DefaultText: otherwise,
			Usage: verb + " the state of a `TIME`: 2030-01-31T12:00:00Z, 10m or 1d for that long ago, " +
				"or latest"},
		&cli.Uint64Flag{Name: "before", DefaultText: "none",
			Usage: verb + " the state just before the entry with this `INDEX`"},
		FromFlag(),
		&cli.BoolFlag{Name: assumeIdle, DisableDefaultText: true,
			Usage: "accept a machine whose archived log ends before --at, while others go on"},
		UnverifiedFlag(),
	}
}

// UnverifiedFlag is the flag of Request.MayBeUnverified.
func UnverifiedFlag() cli.Flag {
	return &cli.BoolFlag{Name: moment.UnverifiedFlag, DisableDefaultText: true,
		Usage: "accept a replay that no digest of its source confirms"}
}

// FromFlag is the flag that Of reads.
func FromFlag() cli.Flag {
	return &cli.StringFlag{Name: "from", DefaultText: "none",
		Usage: "`SOURCE` of the log: a running cluster (a list of host:port, or a context), the URL of " +
			"scheduled backups, or the data directory of a stopped node"}
}

// Request is what the flags ask for.
type Request struct {
	Source
	moment.Moment
	IsRelative bool // the moment depends on when the command runs

	// AsStored asks for the log as one node stores it, with the entries that are not known to be
	// committed, and whatever plugin its machine has. That node is --target, or else the leader.
	AsStored bool
	// NeedsEntries says that the caller reads calls, and not only a state. The log of an archive then
	// ends with its last entry, even if a backup is later.
	NeedsEntries bool
	// Salvages accepts a data directory in which the machine is damaged. It needs AsStored.
	Salvages bool

	// MayBeUnverified sets that field of moment.Options in Save. The log of a data directory then
	// includes the entries that are not known to be committed.
	MayBeUnverified bool

	assumesIdle bool
	isImplied   bool // no flag has named the moment
}

// NamesMoment reports whether the user has named the moment.
func (r Request) NamesMoment() bool { return !r.IsZero() && !r.isImplied }

// Words returns the arguments that ask the same source for another moment.
func (r Request) Words(m moment.Moment) string {
	words := r.words() + " " + m.String()
	if r.assumesIdle && !m.At.IsZero() {
		words += " --" + assumeIdle
	}
	if r.MayBeUnverified {
		words += " --" + moment.UnverifiedFlag
	}
	return words
}

// CheckIdle refuses a state that may lack writes up to the time of the request, unless the user has
// said that there were none. why says where the state ends.
func (r Request) CheckIdle(why string) error {
	if r.At.IsZero() || r.assumesIdle {
		return nil
	}
	return exit.Usagef("%v is not covered: %s. Either this machine was idle, or its later writes "+
		"were not archived; add --%s to take its last state", r.Moment, why, assumeIdle)
}

// Parse reads the flags. The Moment is zero if they name none. path is the argument that names a
// source, or empty; own is the cluster to read if nothing else is named, or nil.
func Parse(
	c *cli.Context, env connect.Env, path string, own *connect.Options,
) (r Request, err error) {
	r.assumesIdle, r.MayBeUnverified = c.Bool(assumeIdle), c.Bool(moment.UnverifiedFlag)
	hasMoment := c.IsSet("at") || c.IsSet("before") // which is a time for the other machines
	switch at := c.String("at"); {
	case r.assumesIdle && (!hasMoment || !Source{path: cmp.Or(path, pathIn(c))}.IsURL()):
		return r, exit.Usagef("--%s needs --at, and the URL of an archived log", assumeIdle)
	case c.IsSet("at") && c.IsSet("before"):
		return r, exit.Usagef("--at and --before both name the moment; use only one of them")
	case c.IsSet("before"):
		if r.Before = core.Index(c.Uint64("before")); r.Before == 0 {
			return r, exit.Usagef("--before must be the index of an entry, got 0")
		}
	case at == moment.Latest:
		r.IsLatest = true
	case c.IsSet("at"):
		if r.At, r.IsRelative, err = moment.ParseTime(at, time.Now()); err != nil {
			return r, exit.Usagef("--at: %w", err)
		}
	case c.IsSet("from"):
		return r, exit.Usagef("--from needs a moment: --at TIME or --before INDEX")
	default: // an archived log is newer than the backups beside it
		r.isImplied = true
		if r.IsLatest, err = hasArchivedLog(c.Context, path); !r.IsLatest {
			return r, err
		}
	}
	if !c.IsSet("from") && path == "" && own == nil {
		return r, exit.Usagef("%v needs a source: the URL of scheduled backups, the data directory of "+
			"a stopped node, or --from with a running cluster", r.Moment)
	}
	r.Source, err = Of(c, env, path, own)
	return r, err
}

// Of returns the source that --from names, else the one at path, else the cluster own.
func Of(c *cli.Context, env connect.Env, path string, own *connect.Options) (s Source, err error) {
	s.path, s.from, s.cluster = path, c.String("from"), own
	s.stores = pluginflags.Stores(c)
	switch {
	case c.IsSet("from") && (path != "" || s.from == ""):
		err = exit.Usagef("--from takes one source, in place of a URL or a directory as an argument")
	case pathIn(c) != "":
		s.path, s.from = s.from, ""
	case s.from != "":
		s.cluster, err = connectTo(c, env, s.from)
	}
	return s, err
}

// pathIn returns --from if that is a URL or a directory. These have a slash, which tells ./data
// from the context data. An address has one only after a scheme.
func pathIn(c *cli.Context) string {
	from := c.String("from")
	if strings.ContainsAny(from, "/"+string(filepath.Separator)) && !withScheme().MatchString(from) {
		return from
	}
	return ""
}

var withScheme = quote.Pattern(`(?i)^[^/]*\b(https?|tcp)://`)

// connectTo returns the options that a client would have with only --endpoints or --context. The
// other flags of the command are about the cluster that is restored.
func connectTo(c *cli.Context, env connect.Env, from string) (*connect.Options, error) {
	command := &cli.Command{Name: "--from", Flags: connect.AnyNodeFlags()}
	set := flag.NewFlagSet(command.Name, flag.ContinueOnError)
	set.SetOutput(io.Discard)
	for _, f := range command.Flags {
		if err := cmp.Or(args.CheckVariable(f, os.LookupEnv), f.Apply(set)); err != nil {
			return nil, exit.Mark(err, exit.ErrUsage)
		}
	}
	words := []string{"--endpoints", from}
	if !strings.Contains(from, ":") {
		all, err := connect.ReadContexts(env.Files.Contexts)
		if err != nil {
			return nil, err
		}
		named, err := all.Find(from)
		if err != nil {
			return nil, exit.Usagef("--from takes a list of host:port, a context, a URL, or a "+
				"directory with a slash, such as ./data: %w", err)
		}
		words = []string{"--context", from}
		if named.Endpoints != "" { // before RAFT_ENDPOINTS
			words = append(words, "--endpoints", named.Endpoints)
		}
	}
	if err := set.Parse(words); err != nil {
		return nil, exit.Mark(err, exit.ErrUsage)
	}
	own := cli.NewContext(c.App, set, nil)
	own.Context, own.Command = c.Context, command
	o, err := connect.Parse(env, own, 0, 0)
	return &o, err
}
