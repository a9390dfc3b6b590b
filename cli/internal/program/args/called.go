package args

import (
	"slices"

	"github.com/urfave/cli/v2"
)

// Called returns the commands that a command line calls, from root to the last subcommand. It stops
// early if the line is invalid.
//
// Flags may precede their command, and two commands may disagree on whether a flag has a value. So
// Called reads the line with the flags of each command in turn. If several readings name their
// command, the reading that covers most words wins.
func Called(root *cli.Command, words []string) (best []*cli.Command) {
	covered := -1
	var visit func(path []*cli.Command)
	visit = func(path []*cli.Command) {
		if n, ok := covers(path, words[1:]); ok && n > covered {
			best, covered = slices.Clone(path), n
		}
		for _, c := range path[len(path)-1].Subcommands {
			if slices.ContainsFunc(words[1:], c.HasName) {
				visit(append(path, c))
			}
		}
	}
	visit([]*cli.Command{root})
	return best
}

// covers reports whether the first n words are the subcommands of a path, and flags of its last
// command.
func covers(path []*cli.Command, words []string) (n int, ok bool) {
	flags := path[len(path)-1].Flags
	for path = path[1:]; len(path) > 0; n++ {
		if n >= len(words) {
			return 0, false
		}
		switch g := parse(words[n]); {
		case path[0].HasName(words[n]):
			path = path[1:]
		case slices.Contains(helpNames, g.name):
		case !isFlag(words[n]) || find(flags, g.name) == nil:
			return 0, false
		case !g.hasValue && takesValue(find(flags, g.name)):
			n++
		}
	}
	return n, true
}

// flagsBelow returns the flags of a command and of all commands below it, level by level.
func flagsBelow(root *cli.Command) (flags []cli.Flag) {
	for queue := []*cli.Command{root}; len(queue) > 0; queue = queue[1:] {
		flags, queue = append(flags, queue[0].Flags...), append(queue, queue[0].Subcommands...)
	}
	return flags
}

// takesValue reports whether a flag has a value. The flag may be nil.
func takesValue(f cli.Flag) bool {
	doc, ok := f.(cli.DocGenerationFlag)
	return ok && doc.TakesValue()
}
