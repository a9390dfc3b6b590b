package scripting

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

// applyReserved executes a call with a reserved name. If no such command exists, the script refuses
// the call. An error stops this replica.
func (m *Machine) applyReserved(e *core.Entry, o *opened) (core.Result, error) {
	name, a := script.Text(o.Name), &m.arguments
	*a = argumentsOf(&o.Call, e.Data)
	defer func() { *a = arguments{} }()
	m.executing.set(e.Index, name, m.user)
	m.spent = script.Usage{}
	if err := linkCommand(m.installed.Load(), e.Data, a); err != nil {
		return core.Result{}, fmt.Errorf("%s at index %d: %w", name, e.Index, err)
	}
	m.linked.add(a.Links().List())
	if m.MustShrink() && changesScript(name) {
		return core.Result{Failure: m.Refusal()}, nil
	}
	if p, ok := openPlan(name, *a); ok {
		return p.execute(e, m.installed.Load(), &m.active), nil
	}
	if bringsEarlier(name, *a) {
		return m.applyEarlier(e, a)
	}
	if c := commandOf(o.Name); c != nil && c.isEnabled(m) {
		return c.run(m, e, a)
	}
	return m.applyCall(e, o)
}

// commandOf returns the reserved command of this name, or nil.
func commandOf(name []byte) *command {
	if !calls.IsReserved(name) {
		return nil
	}
	return reservedCalls[string(name)].command
}

// handlerOf returns the function that answers the reserved query of this name, or nil.
func handlerOf(name string) handler {
	if q := reservedCalls[name].query; q != nil {
		return q.answer
	}
	return nil
}

// mayBeReserved recognizes most other calls without decoding: a name begins within 11 bytes.
func mayBeReserved(data []byte) bool {
	return bytes.IndexByte(data[:min(len(data), 11)], calls.Mark) >= 0
}

// reserved decodes a reserved call.
func reserved(data []byte) (name string, a *arguments, ok bool) {
	if !mayBeReserved(data) {
		return "", nil, false
	}
	c, err := script.OpenCall(data)
	if err != nil || !calls.IsReserved(c.Name) {
		return "", nil, false
	}
	return string(c.Name), new(argumentsOf(&c, data)), true
}

// argumentsOf returns the arguments of a request that was opened as c.
func argumentsOf(c *script.Call, request []byte) arguments {
	return arguments{request: request, c: *c, left: c.Arguments}
}

// arguments reads the arguments of a reserved call in order. Its method End returns the first
// error.
type arguments struct {
	request []byte
	c       script.Call
	left    int
	problem string
	links   *installed.Links // the libraries that the command lists; nil: none
}

// Request returns the whole encoded call.
func (a *arguments) Request() []byte { return a.request }

// Call returns the call, whose reader is at the next argument.
func (a *arguments) Call() *script.Call { return &a.c }

// Left returns the number of arguments that have not been read.
func (a *arguments) Left() int { return a.left }

// Links returns the libraries that the command lists, or nil.
func (a *arguments) Links() *installed.Links { return a.links }

// UseLinks sets the result of Links.
func (a *arguments) UseLinks(k *installed.Links) { a.links = k }

// IsValid reports whether the arguments that have been read are right.
func (a *arguments) IsValid() bool { return a.problem == "" }

// Reject records what is wrong with an argument, unless an earlier argument was wrong.
func (a *arguments) Reject(problem string) {
	if a.problem == "" {
		a.problem = problem
	}
}

// next reads an argument of a kind.
func (a *arguments) next(kind value.Kind) (t value.Token) {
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

// text reads a string of at most so many bytes, and copies it.
func (a *arguments) text(most int) string {
	t := a.next(value.String)
	if a.problem == "" && len(t.Bytes) > most {
		a.problem = fmt.Sprintf("a string of %d bytes, at most %d are allowed", len(t.Bytes), most)
	}
	if a.problem != "" {
		return ""
	}
	return string(t.Bytes)
}

// whole reads an integer from 0 to 2^32-1.
func (a *arguments) whole() uint32 {
	t := a.next(value.Number)
	if n := uint32(max(0, min(t.Number, 1<<32-1))); a.problem == "" && float64(n) == t.Number {
		return n
	}
	if a.problem == "" {
		a.problem = "a number is not an integer from 0 on"
	}
	return 0
}

// hash reads the hash of a script.
func (a *arguments) hash() (h [sha256.Size]byte) {
	if n := copy(h[:], a.text(sha256.Size)); n < sha256.Size && a.problem == "" {
		a.problem = fmt.Sprintf("a hash of %d bytes, want %d", n, sha256.Size)
	}
	return h
}

// integer reads an integer of at most 53 bits.
func (a *arguments) integer() int64 {
	n, ok := value.Integer(a.next(value.Number).Number)
	if !ok && a.problem == "" {
		a.problem = "a number is not an integer"
	}
	return n
}

// source reads a script and the version of its language.
func (a *arguments) source() (Source, uint32) {
	src := a.file()
	return src, a.whole()
}

// file reads the name and the text of a script.
func (a *arguments) file() Source {
	return Source{Name: a.text(maxFile), Text: []byte(a.text(bundle.MaxSource))}
}

// openArray reads the head of an array. Its elements are the next arguments.
func (a *arguments) openArray() {
	head := a.next(value.Array)
	a.left += head.Len
}

// end returns a failure if the arguments were wrong, or more than were read.
func (a *arguments) end() *core.Failure {
	if a.problem == "" && (a.left > 0 || a.c.R.More()) {
		a.problem = "there are more arguments than it takes"
	}
	if a.problem == "" {
		return nil
	}
	return script.Failed(BadArguments, script.Text(a.c.Name)+": "+a.problem).Failure
}
