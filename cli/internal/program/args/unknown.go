package args

import (
	"cmp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// Backup is the command line that saves a backup. No command has the name backup.
const Backup = "cluster snapshot save --all FILE"

// unknownCommand returns the error for a word that is not a subcommand. It returns nil if the word
// may be an argument.
func (s *sorter) unknownCommand(word string) error {
	known := slices.Concat(helpNames, namesOf(flagsBelow(s.command)))
	for _, g := range s.given {
		if !slices.Contains(known, g.name) { // the word may be its value
			return s.unknownFlag(g.name)
		}
	}
	runs := s.command.Action != nil
	takesArguments := s.command.ArgsUsage != "" || len(s.rest) > 0
	if runs && takesArguments {
		return nil
	}
	if lines := s.commandsLike(word); len(lines) > 0 {
		return exit.Usagef("unknown command %q; did you mean %s?", word, strings.Join(lines, ", or "))
	}
	if runs {
		return nil
	}
	var names []string
	for _, c := range s.command.VisibleCommands() {
		names = append(names, c.Name)
	}
	return exit.Usagef("unknown command %q; commands: %s", word, strings.Join(names, ", "))
}

// commandsLike returns the command lines that a user may have meant by a word. It tries the word
// itself at a deeper level, then as a flag, and then similar words at this level.
func (s *sorter) commandsLike(word string) []string {
	here := strings.Join(append([]string{s.program}, s.path...), " ")
	below, beside := map[string][]string{}, map[string][]string{}
	addCommands(below, here, s.command)
	if s.root.Command("cluster") != nil {
		below["backup"] = []string{s.program + " " + Backup}
		beside["backup"] = below["backup"]
	}
	if s.root.Command("node") != nil {
		below["migrate-store"] = []string{s.program + " node --store NAME"}
	}
	for _, c := range s.command.Subcommands {
		for _, name := range c.Names() {
			beside[name] = []string{here + " " + c.Name}
		}
	}
	if lines := below[word]; lines != nil {
		return lines
	}
	if find(s.command.Flags, word) != nil {
		return []string{here + " --" + word}
	}
	return Similar(word, beside)
}

// addCommands adds the command lines of the visible commands below c, by their names.
func addCommands(lines map[string][]string, path string, c *cli.Command) {
	for _, sub := range c.VisibleCommands() {
		for _, name := range sub.Names() {
			lines[name] = append(lines[name], path+" "+sub.Name)
		}
		addCommands(lines, path+" "+sub.Name, sub)
	}
}

// unknownFlag returns the error for an unknown flag. If no flag is similar, it lists the flags with
// the same prefix up to the last dot: for --store.wal.colour, all flags of --store.wal.
func (s *sorter) unknownFlag(name string) error {
	command := strings.Join(s.path, " ")
	if name == OnMachine {
		return exit.Usagef("--%s does not apply to %s, which does not act on one machine of a "+
			"cluster", name, cmp.Or(command, "this command"))
	}
	if name == "config" && command != "" {
		return exit.Usagef("unknown flag --config of %s; name a node's file in RAFT_CONFIG", command)
	}
	text := "unknown flag --" + name
	if command != "" {
		text += " of " + command
	}
	if like := s.flagsLike(name); len(like) > 0 {
		return exit.Usagef("%s; did you mean %s?", text, strings.Join(like, ", or "))
	}
	if len(s.command.Subcommands) == 0 && name != strings.ToLower(name) { // as in a random token
		return exit.Usagef("%s; if it is an argument, put -- before it", text)
	}
	prefix := name[:strings.LastIndex(name, ".")+1]
	var names []string
	for _, f := range s.command.Flags {
		known := f.Names()[0]
		isNested := prefix == "" && strings.Contains(known, ".")
		if strings.HasPrefix(known, prefix) && !isNested {
			names = append(names, "--"+known)
		}
	}
	if len(names) == 0 {
		return exit.Usagef("%s", text)
	}
	slices.Sort(names)
	return exit.Usagef("%s; flags: %s", text, strings.Join(names, ", "))
}

// flagsLike returns the flags that a user may have meant by a name. A flag is also known by its
// environment variable, so --endpoints leads to the flag --nodes of a gateway.
func (s *sorter) flagsLike(name string) []string {
	flags := s.command.Flags
	if s.command.Action == nil { // the subcommand may follow the flag
		flags = flagsBelow(s.command)
	}
	if find(flags, name) != nil { // only the subcommand is missing
		return nil
	}
	known := map[string][]string{"help": {"--help"}, HelpAll: {"--" + HelpAll}}
	for _, f := range flags {
		for _, own := range f.Names() {
			known[own] = []string{"--" + own}
		}
	}
	for _, f := range s.command.Flags {
		if doc, ok := f.(cli.DocGenerationFlag); ok {
			for _, variable := range doc.GetEnvVars() {
				other := spelling(strings.TrimPrefix(variable, "RAFT_"))
				if known[other] == nil && other != spelling(f.Names()[0]) {
					known[other] = []string{"--" + f.Names()[0]}
				}
			}
		}
	}
	return Similar(name, known)
}

func namesOf(flags []cli.Flag) (names []string) {
	for _, f := range flags {
		names = append(names, f.Names()...)
	}
	return names
}
