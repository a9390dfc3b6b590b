package source

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// OfCommand reads the shared flags of a command with one argument of its own, and returns its
// source: that of --from, the one that a second argument at a position names, or else its cluster.
func OfCommand(env connect.Env, c *cli.Context, position int) (connect.Options, Source, error) {
	parse, path := connect.Parse, ""
	if c.NArg() == 2 {
		parse, path = connect.ParseLocal, c.Args().Get(position)
	}
	o, err := parse(env, c, 1, 2)
	if err != nil {
		return o, Source{}, err
	}
	if path != "" && program.Said(c, "target") {
		return o, Source{}, exit.Usagef("--target is for running nodes, not for %s", path)
	}
	s, err := Of(c, env, path, &o)
	return o, s, err
}

// OfPath returns a URL or a data directory as a source. If path is empty, it returns the cluster.
func OfPath(path string, o connect.Options) Source {
	return Source{path: path, cluster: &o, stores: o.Stores}
}

// OfCluster returns a running cluster as a source.
func OfCluster(o connect.Options) Source { return Source{cluster: &o} }

// Suffix returns what names the source in a hint for another command, after a space. It is empty
// for the cluster of the command.
func (s Source) Suffix() string {
	if s.path == "" && s.from == "" {
		return ""
	}
	return " " + s.words()
}

// Again returns the line of a log command that has read a running cluster, with a source as its
// first argument. Both are for a shell.
func Again(c *cli.Context, source string) string {
	words := []string{"tidelock log", c.Command.Name, source}
	var arguments []string
	for _, arg := range c.Args().Slice() {
		arguments = append(arguments, quote.Shell(arg))
	}
	looksLikeFlag := func(arg string) bool { return strings.HasPrefix(arg, "-") }
	if slices.ContainsFunc(c.Args().Slice(), looksLikeFlag) {
		arguments = append([]string{"--"}, arguments...)
	} else {
		words, arguments = append(words, arguments...), nil
	}
	for _, f := range c.Command.Flags {
		name, plain := f.Names()[0], args.Plain(f)
		_, isText := plain.(*cli.StringFlag)
		if !program.Said(c, name) || name == "target" || name == "from" && isText {
			continue
		}
		values := []string{c.String(name)}
		if _, isList := plain.(*cli.StringSliceFlag); isList {
			values = c.StringSlice(name)
		}
		for _, value := range values {
			if _, isBool := plain.(*cli.BoolFlag); isBool && c.Bool(name) {
				words = append(words, "--"+name)
			} else {
				words = append(words, quote.Shell("--"+name+"="+value))
			}
		}
	}
	return strings.Join(append(words, arguments...), " ")
}
