package requests

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Arguments reads the arguments of a reserved call in order. Its method End returns the first
// error.
type Arguments struct {
	request []byte
	c       script.Call
	left    int
	problem string
	links   *installed.Links // the libraries that the command lists; nil: none
}

// maxFile bounds the name of a script's file, in bytes.
const maxFile = 256

// MayBeReserved recognizes most other calls without decoding: a name begins within 11 bytes.
func MayBeReserved(data []byte) bool {
	return bytes.IndexByte(data[:min(len(data), 11)], calls.Mark) >= 0
}

// OpenReserved decodes a reserved call.
func OpenReserved(data []byte) (name string, a *Arguments, ok bool) {
	if !MayBeReserved(data) {
		return "", nil, false
	}
	c, err := script.OpenCall(data)
	if err != nil || !calls.IsReserved(c.Name) {
		return "", nil, false
	}
	return string(c.Name), new(ArgumentsOf(&c, data)), true
}

// ArgumentsOf returns the arguments of a request that was opened as c.
func ArgumentsOf(c *script.Call, request []byte) Arguments {
	return Arguments{request: request, c: *c, left: c.Arguments}
}

// Request returns the whole encoded call.
func (a *Arguments) Request() []byte { return a.request }

// Call returns the call, whose reader is at the next argument.
func (a *Arguments) Call() *script.Call { return &a.c }

// Left returns the number of arguments that have not been read.
func (a *Arguments) Left() int { return a.left }

// Links returns the libraries that the command lists, or nil.
func (a *Arguments) Links() *installed.Links { return a.links }

// UseLinks sets the result of Links.
func (a *Arguments) UseLinks(k *installed.Links) { a.links = k }

// IsValid reports whether the arguments that have been read are right.
func (a *Arguments) IsValid() bool { return a.problem == "" }

// Reject records what is wrong with an argument, unless an earlier argument was wrong.
func (a *Arguments) Reject(problem string) {
	if a.problem == "" {
		a.problem = problem
	}
}

// Next reads an argument of a kind.
func (a *Arguments) Next(kind value.Kind) (t value.Token) {
	if a.left--; a.left < 0 && a.problem == "" {
		a.problem = "arguments are missing"
	}
	if a.problem != "" {
		return t
	}
	t, err := a.c.R.Next()
	switch {
	case err != nil:
		a.problem = err.Error()
	case t.Kind != kind:
		a.problem = fmt.Sprintf("got a %s, want a %s", t.Kind, kind)
	}
	return t
}

// Text reads a string of at most so many bytes, and copies it.
func (a *Arguments) Text(most int) string {
	t := a.Next(value.String)
	if a.problem == "" && len(t.Bytes) > most {
		a.problem = fmt.Sprintf("a string of %d bytes, at most %d are allowed", len(t.Bytes), most)
	}
	if a.problem != "" {
		return ""
	}
	return string(t.Bytes)
}

// Whole reads an integer from 0 to 2^32-1.
func (a *Arguments) Whole() uint32 {
	t := a.Next(value.Number)
	if n := uint32(max(0, min(t.Number, 1<<32-1))); a.problem == "" && float64(n) == t.Number {
		return n
	}
	if a.problem == "" {
		a.problem = "a number is not an integer from 0 on"
	}
	return 0
}

// Hash reads the hash of a script.
func (a *Arguments) Hash() (h [sha256.Size]byte) {
	if n := copy(h[:], a.Text(sha256.Size)); n < sha256.Size && a.problem == "" {
		a.problem = fmt.Sprintf("a hash of %d bytes, want %d", n, sha256.Size)
	}
	return h
}

// Integer reads an integer of at most 53 bits.
func (a *Arguments) Integer() int64 {
	n, ok := value.Integer(a.Next(value.Number).Number)
	if !ok && a.problem == "" {
		a.problem = "a number is not an integer"
	}
	return n
}

// Source reads a script and the version of its language.
func (a *Arguments) Source() (Source, uint32) {
	src := a.File()
	return src, a.Whole()
}

// File reads the name and the text of a script.
func (a *Arguments) File() Source {
	return Source{Name: a.Text(maxFile), Text: []byte(a.Text(bundle.MaxSource))}
}

// OpenArray reads the head of an array. Its elements are the next arguments.
func (a *Arguments) OpenArray() {
	head := a.Next(value.Array)
	a.left += head.Len
}

// End returns a failure if the arguments were wrong, or more than were read.
func (a *Arguments) End() *core.Failure {
	if a.problem == "" && (a.left > 0 || a.c.R.More()) {
		a.problem = "there are more arguments than it takes"
	}
	if a.problem == "" {
		return nil
	}
	return script.Failed(script.BadArguments, script.Text(a.c.Name)+": "+a.problem).Failure
}
