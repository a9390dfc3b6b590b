package configfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/core"
)

// nodesSection has the addresses of all nodes.
const nodesSection = "nodes"

// parser reads a file line by line.
type parser struct {
	file     File
	known    []string            // names of flags and the file's own keys
	patterns []string            // keys of sections that the user names; see Named
	flags    map[string]cli.Flag // of known and patterns
	line     int
	section  string
	skip     bool               // the section is unknown, which was reported
	set      map[string]Setting // what sets each flag and each node
	errs     []error

	isLenient bool   // unknown keys and sections are not errors
	strictFor string // except for keys with this prefix; empty: none
}

func newParser(path string, keys []Known) *parser {
	p := &parser{file: File{Path: path}, set: map[string]Setting{}, flags: map[string]cli.Flag{}}
	for _, key := range keys {
		p.flags[key.Name] = key.Flag
		if strings.Contains(key.Name, "*") {
			p.patterns = append(p.patterns, key.Name)
		} else if key.Name != flagOf[BasePort] {
			p.known = append(p.known, key.Name)
		}
	}
	p.known = append(p.known, BasePort, BaseAddress, StatePath)
	return p
}

// take reads a line.
func (p *parser) take(line string) {
	var err error
	switch text := withoutComment(line); {
	case text == "":
	case text[0] == '[':
		err = p.begin(text)
	case p.skip:
	default:
		err = p.assign(trim(line))
	}
	if err != nil {
		p.errs = append(p.errs, fmt.Errorf("%s:%d: %w", p.file.Path, p.line, err))
	}
}

// begin starts a section.
func (p *parser) begin(text string) (err error) {
	name, closed := strings.CutSuffix(text[1:], "]")
	p.section, err = spelled(name)
	if !closed {
		err = fmt.Errorf("the section %s has no closing bracket", text)
	}
	err = cmp.Or(args.Check(nil, "the name of a section", text), err)
	p.skip = err != nil
	if p.skip {
		return err
	}
	if p.namedKeys() != nil {
		err := p.checkNamed()
		p.skip = err != nil
		return err
	}
	if p.isLenient {
		return nil
	}
	sections := p.sections()
	if p.skip = !slices.Contains(sections, p.section); p.skip {
		return fmt.Errorf("unknown section [%s]; did you mean [%s]? Top-level keys must come before the "+
			"first section",
			p.section, args.Nearest(p.section, sections))
	}
	return nil
}

// sections returns [nodes] and those of the known flags: store.wal for store.wal.segment.
func (p *parser) sections() []string {
	list := []string{nodesSection}
	for _, pattern := range p.patterns {
		kind, _, _ := strings.Cut(pattern, "*")
		list = append(list, kind+"NAME")
	}
	for _, name := range p.known {
		if section, _ := split(name); section != "" {
			list = append(list, section)
		}
	}
	return list
}

// split returns the section and the key of a flag: store.wal and segment for store.wal.segment.
func split(flag string) (section, key string) {
	parts := strings.SplitN(flag, ".", 3)
	return strings.Join(parts[:len(parts)-1], "."), parts[len(parts)-1]
}

// assign reads a key and its value.
func (p *parser) assign(line string) error {
	at := strings.IndexAny(line, "=:")
	if at < 0 {
		return fmt.Errorf("%q has no value; write key = value", firstWord(withoutComment(line)))
	}
	key, err := spelled(line[:at]) // in lower case, an error would not hide a token
	if err = cmp.Or(args.Check(nil, "a key", line[:at]), err); err != nil {
		return err
	}
	value, err := parseValue(line[at+1:])
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", key, err)
	case key == "":
		return errors.New("there is no key before the " + line[at:at+1])
	case p.section == nodesSection:
		return p.assignNode(key, value)
	case p.namedKeys() != nil:
		return p.assignNamed(p.namedKeys(), key, value)
	}
	return p.assignFlag(key, value)
}

func (p *parser) assignNode(key, value string) error {
	id, err := args.Node(key)
	node := Node{ID: id, Addr: core.Addr(value), Line: p.line}
	if err == nil {
		err = cmp.Or(args.Check(nil, fmt.Sprintf("node %d", id), value), node.check())
	}
	if err != nil {
		return err
	}
	if len(p.file.Nodes) == core.MaxMembers {
		return fmt.Errorf("there are more than %d nodes", core.MaxMembers)
	}
	p.file.Nodes = append(p.file.Nodes, node)
	name := fmt.Sprintf("node %d", id)
	return p.once(name, Setting{Name: name, Line: p.line})
}

// assignFlag reads a key that sets a flag. An empty value leaves the default, as an empty
// environment variable does.
func (p *parser) assignFlag(key, value string) error {
	if p.section != "" {
		key = p.section + "." + key
	}
	if key == flagOf[BasePort] {
		return wrongBasePort(value)
	}
	at := slices.IndexFunc(p.known, func(name string) bool { return hyphened(name) == hyphened(key) })
	isStrict := p.strictFor != "" && strings.HasPrefix(hyphened(key), hyphened(p.strictFor))
	if at < 0 && p.isLenient && !isStrict {
		return nil
	} else if at < 0 {
		return p.unknown(key)
	}
	s, err := p.setting(p.flags[p.known[at]], key, Setting{p.known[at], value, p.line})
	if err != nil {
		return err
	}
	if value != "" {
		if s.Name == BasePort {
			if port, err := strconv.ParseUint(value, 10, 16); err != nil || port < 2 {
				return fmt.Errorf("%s must be a port from 2 to 65535, got %q", BasePort, value)
			}
		}
		p.file.Settings = append(p.file.Settings, s)
	}
	flag, _ := s.Flag(0)
	return p.once(flag, s)
}

// setting applies the kind of a flag to a line that sets it. key includes the section.
func (p *parser) setting(f cli.Flag, key string, s Setting) (Setting, error) {
	err := args.Check(f, key, s.Value)
	if args.IsInput(f, s.Value) {
		s.Value = p.file.findInput(s.Value)
	}
	return s, err
}

// once returns an error if an earlier line has set the same.
func (p *parser) once(what string, s Setting) error {
	first, again := p.set[what]
	switch {
	case !again:
		p.set[what] = s
		return nil
	case first.Name != s.Name:
		return fmt.Errorf("%s: line %d sets the same value with %s", s.Name, first.Line, first.Name)
	}
	return fmt.Errorf("%s is set twice, first in line %d", s.Name, first.Line)
}

// unknown is the error for a key that sets nothing. It names the same key of another section, or
// the nearest one.
func (p *parser) unknown(key string) error {
	last := key[strings.LastIndexByte(key, '.')+1:]
	var same []string
	for _, name := range p.known {
		if name == last || strings.HasSuffix(name, "."+last) {
			same = append(same, name)
		}
	}
	if len(same) == 0 {
		same = p.known
	}
	nearest := args.Nearest(key, same)
	section, name := split(nearest)
	switch {
	case section != "":
		name += " in [" + section + "]"
	case p.section != "":
		name += ", which must come before the first section"
	}
	return fmt.Errorf("unknown key %s; did you mean %s?", firstWord(key), name)
}

// wrongBasePort is the error for the name of a flag that the file has a better key for.
func wrongBasePort(value string) error {
	example := ""
	if port, err := strconv.ParseUint(value, 10, 16); err == nil {
		example = fmt.Sprintf(" = %d", port+1)
	}
	return fmt.Errorf("%s is only a flag; in the file, write %s%s, the port of node 1",
		flagOf[BasePort], BasePort, example)
}
