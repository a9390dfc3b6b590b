package lua

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The limits of a source, which are checked before it is compiled.
const (
	MaxSource   = 256 << 10      // bytes of all files together
	MaxNesting  = 100            // levels of brackets and blocks
	maxTree     = 4 * MaxNesting // levels of the syntax tree
	MaxLiterals = 8 << 10        // different names, numbers and strings in a file
)

// File is a source file of a program.
type File struct {
	Name   string // for messages
	Module string // its name for require; empty: the main script
	Text   []byte

	Profile *Profile // profiles the functions of the file; nil: no profiling
}

// SyntaxError is an error in a source.
type SyntaxError struct {
	File    string
	Line    int // zero: the whole file
	Message string
}

// Error returns "file:line: message".
func (e *SyntaxError) Error() string {
	if e.Line == 0 {
		return e.File + ": " + e.Message
	}
	return fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Message)
}

// Program is a compiled script with its modules. Several VMs may run it concurrently.
type Program struct {
	main    *proto
	modules map[string]*proto
	files   []*source
	globals []string
	reads   []Use    // reads of globals
	written []string // the globals that it assigns to
	numbers map[string]int
	end     int // the line of the script's last statement

	// Absent maps names of Lua that are not available, such as os.time, to what to use instead.
	Absent map[string]string
}

func (p *Program) advice(path string) string {
	if p == nil || path == "" {
		return ""
	}
	return p.Absent[path]
}

// Compile compiles a script and the modules that it may require. Its errors are *SyntaxError,
// joined by errors.Join.
func Compile(script File, modules ...File) (*Program, error) {
	p := &Program{modules: map[string]*proto{}}
	globals := &names{numbers: map[string]int{}}
	files, size := append([]File{script}, modules...), 0
	for _, file := range files {
		size += len(file.Text)
	}
	if size > MaxSource {
		return nil, &SyntaxError{script.Name, 0, fmt.Sprintf(
			"the script has %d bytes, at most %d are allowed", size, MaxSource)}
	}
	var problems []error
	for i, file := range files {
		named := &source{name: file.Name, module: file.Module, profile: file.Profile}
		p.files = append(p.files, named)
		made, last, err := compileFile(file, named, globals)
		problems = append(problems, err)
		if i == 0 {
			p.main, p.end = made, last
		} else {
			p.modules[file.Module] = made
		}
	}
	p.globals, p.reads, p.numbers = globals.list, globals.reads, globals.numbers
	p.written = globals.written
	return p, errors.Join(problems...)
}

// Assigns reports whether the script or one of its modules has an assignment to a global variable.
func (p *Program) Assigns(global string) bool { return slices.Contains(p.written, global) }

// Rename changes the name of the script's main file in messages. No VM may run the program at the
// same time.
func (p *Program) Rename(file string) { p.files[0].name = file }

// End returns the name of the script's main file and the line of its last statement.
func (p *Program) End() (file string, line int) { return p.files[0].name, p.end }

// Place splits the message of an error into file, line and text. If the message does not begin with
// a file and a line, Place returns the script's main file and line zero.
func (p *Program) Place(err error) (file string, line int, message string) {
	text := err.Error()
	for _, f := range p.files {
		rest, ok := strings.CutPrefix(text, f.name+":")
		head, tail, _ := strings.Cut(rest, ":")
		if line, err := strconv.Atoi(head); ok && err == nil {
			return f.name, line, strings.TrimSpace(tail)
		}
	}
	return p.files[0].name, 0, text
}

func compileFile(file File, named *source, globals *names) (p *proto, last int, err error) {
	named.text = file.Text
	source, gotoName, err := scan(named, withoutShebang(file.Text))
	if err != nil {
		return nil, 0, err
	}
	chunk, err := parseFile(file.Name, gotoName, source)
	if err != nil {
		return nil, 0, err
	}
	if line := tooDeep(chunk); line > 0 {
		return nil, 0, nestingError(file.Name, line)
	}
	if len(chunk) > 0 {
		last = chunk[len(chunk)-1].Line()
	}
	p, err = compile(named, chunk, globals, gotoName)
	return p, last, err
}

// withoutShebang turns the first line of a Unix script into a comment.
func withoutShebang(text []byte) []byte {
	if bytes.HasPrefix(text, []byte("#")) {
		return append([]byte("--"), text...)
	}
	return text
}
