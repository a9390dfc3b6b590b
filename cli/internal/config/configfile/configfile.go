// Package configfile reads the configuration file, which all nodes of a cluster may share.
//
//	base_port = 9001         # of node 1
//
//	[nodes]
//	1 = 10.0.0.1:9001
//
//	[store.wal]
//	segment = 16MiB          ; the flag --store.wal.segment
//
// A section and a key, joined by a dot, are the name of a flag. Letter case does not matter, nor
// whether a name is written with _ or -. The file has three keys of its own, see Setting.Flag, and
// the section [nodes]. The package knows only the flags that lead a client to the nodes, see
// Client. It refuses misplaced tokens, and looks for the file of an args.Input beside the
// configuration.
//
// The file may have any encoding and line ends of package plain. Typographic quotation marks and
// dashes are errors, except in comments and within quotation marks.
package configfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/plain"
)

// MaxBytes is the maximum size of a file.
const MaxBytes = 256 << 10

// maxErrors is the number of errors after which the rest of a file is not read.
const maxErrors = 10

// File is the content of a configuration file.
type File struct {
	Path     string
	Settings []Setting
	Nodes    []Node // from the section [nodes]
	Named    []Named
}

// Setting is a line that sets a flag.
type Setting struct {
	Name  string // a flag name, or one of the file's own keys
	Value string
	Line  int
}

// Known is a key that a file may set.
type Known struct {
	Name string   // with its section
	Flag cli.Flag // gives the kind of the value; nil: plain text
}

// Keys returns the keys of flags, whose names follow a prefix such as "gateway.".
func Keys(prefix string, flags ...cli.Flag) (keys []Known) {
	for _, f := range flags {
		keys = append(keys, Known{prefix + f.Names()[0], f})
	}
	return keys
}

// Text returns a flag that only describes a key.
func Text(name string) *cli.StringFlag { return &cli.StringFlag{Name: name} }

// The keys that are not the names of flags.
const (
	BasePort    = "base_port"             // the port of node 1 for peers
	BaseAddress = "base_address"          // the host of nodes that are not in [nodes]
	StatePath   = "persistent_state_path" // node N has its data in the directory nodeN below it
)

// flagOf has the flags that the keys of the file's own set.
var flagOf = map[string]string{BasePort: "base-port", BaseAddress: "bind", StatePath: "data"}

// Flag returns the name and the value of the flag that s sets for a node.
func (s Setting) Flag(id core.NodeID) (name, value string) {
	switch s.Name {
	case BasePort:
		port, _ := strconv.Atoi(s.Value) // Read has checked it
		return flagOf[s.Name], strconv.Itoa(port - 1)
	case BaseAddress:
		return flagOf[s.Name], s.Value
	case StatePath:
		if id == 0 { // discovery chooses the directory
			return flagOf[s.Name], s.Value
		}
		return flagOf[s.Name], filepath.Join(s.Value, fmt.Sprintf("node%d", id))
	}
	return s.Name, s.Value
}

// Key returns the key and the value by which a file sets a flag.
func Key(flag, value string) (key, text string) {
	if flag != flagOf[BasePort] {
		return flag, value
	}
	port, _ := strconv.Atoi(value) // the value of a flag of integers
	return BasePort, strconv.Itoa(port + 1)
}

// Read reads a file. known has all keys that it may set, those of other programs that share it
// included. The error is exit.ErrUsage. It names up to ten lines that are wrong.
func Read(path string, known []Known) (*File, error) { return newParser(path, known).read() }

// ReadSection returns the values that a file has for flags, by their names. known has all flags
// that begin with prefix, and other keys are ignored. The error is exit.ErrUsage.
func ReadSection(path, prefix string, known []Known) (map[string]string, error) {
	p := newParser(path, known)
	p.isLenient, p.strictFor = true, prefix
	file, err := p.read()
	if err != nil {
		return nil, err
	}
	return file.flags(), nil
}

func (p *parser) read() (*File, error) {
	file, err := os.Open(p.file.Path)
	if err != nil {
		return nil, exit.Mark(fmt.Errorf("read configuration: %w", err), exit.ErrUsage)
	}
	defer file.Close()
	return p.parse(file)
}

func (p *parser) parse(source io.Reader) (*File, error) {
	path := p.file.Path
	text, err := io.ReadAll(io.LimitReader(source, MaxBytes+1))
	if err != nil {
		return nil, exit.Mark(fmt.Errorf("read %s: %w", path, err), exit.ErrUsage)
	}
	if len(text) > MaxBytes {
		return nil, exit.Usagef("%s is larger than %s, the limit of a configuration file", path,
			humanize.IBytes(MaxBytes))
	}
	lines := plain.Lines(bytes.NewReader(text), 2*MaxBytes) // UTF-8 may be longer than UTF-16
	for lines.Scan() && len(p.errs) < maxErrors {
		p.line++
		p.take(lines.Text())
	}
	if err := lines.Err(); err != nil {
		p.errs = append(p.errs, fmt.Errorf("%s:%d: %w", path, p.line+1, err))
	}
	if len(p.errs) > 0 {
		return nil, exit.Mark(errors.Join(p.errs...), exit.ErrUsage)
	}
	return &p.file, nil
}
