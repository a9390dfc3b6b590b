package redisapi

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// redisMachine is the name of scripts that follow the conventions of scripting/machines/redis.
const redisMachine = "redis"

// machine is what the API knows of the script. It is not modified.
type machine struct {
	functions map[string]*function // by name, and by lower-case name
	isRedis   bool
	hasBatch  bool
	installed core.Index
	version   int
}

// function is a command or a query.
type function struct {
	core.Function
	isRedis   bool
	installed core.Index // the index at which its script was installed
	language  uint32     // of its script
	texts     []bool     // by parameter; see isText

	mayTake       bool // it may remove data that is lost if the reply is not delivered
	isBlockingPop bool
	isBlocker     bool // see blockers
	isWaker       bool // see wakers
	isServed      bool // its machine has serveCommand
}

func newMachine(d core.Description, hasBatch bool) *machine {
	m := &machine{
		functions: map[string]*function{}, isRedis: d.Name == redisMachine, hasBatch: hasBatch,
		installed: d.Installed, version: d.Version,
	}
	isServed := m.isRedis &&
		slices.ContainsFunc(d.Functions, func(f core.Function) bool { return f.Name == serveCommand })
	names := valuetype.NamesOf(d.Named)
	for _, name := range []func(string) string{strings.ToLower, strings.Clone} {
		for _, f := range slices.Backward(d.Functions) { // a command hides a query of its name
			one := &function{Function: f, isRedis: m.isRedis, installed: m.installed, isServed: isServed}
			one.language = d.Language
			one.classify()
			one.findTexts(names)
			m.functions[name(f.Name)] = one
		}
	}
	return m
}

// describe asks for the script that runs now.
func (c *conn) describe() (*machine, error) {
	reply, err := c.session.query(api.DescribeQuery())
	var d core.Description
	if describer, ok := c.server.service.(core.Describer); ok && isUnknownCall(err) {
		d, err = describer.Describe(), nil
	} else if err == nil {
		d, err = api.DecodeDescription(reply.Result.Value)
	}
	if err == nil {
		_, err = c.session.query(batch.Batch{}.Append(nil))
	}
	if err != nil && !isUnknownCall(err) {
		return nil, err
	}
	m := newMachine(d, err == nil)
	c.server.machine.Store(m)
	return m, nil
}

// isOutdated reports whether the script was replaced by one whose parameters may have other
// types. It looks once for all commands that have arrived together. The machine redis has no types,
// but its next version may serve blocked clients.
func (c *conn) isOutdated(m *machine, f *function) bool {
	if m.isRedis && (f.isServed || !f.isWaker && !f.isBlocker) || c.hasLooked {
		return false
	}
	c.hasLooked = true
	return c.isReplaced(m)
}

// isReplaced reports whether the service knows of a newer script. A service may keep the
// description of a script that was rolled back and pushed again, so the version counts too.
func (c *conn) isReplaced(m *machine) bool {
	ctx := core.WithCredentials(c.server.ctx, c.login.Load())
	d, _ := api.Describe(ctx, c.server.service) // the command itself gets the error
	return d.Installed > m.installed || d.Installed != 0 && d.Version != m.version
}

// recheck returns the error to report for a call of f. One that may come from an outdated
// description is only final if the script is still that of f.
func (c *conn) recheck(f *function, refusal error) error {
	if !isUnknownCall(refusal) && (f.isRedis || codeOf(refusal) != "bad_arguments") {
		return refusal
	}
	m, err := c.describe()
	switch {
	case err != nil:
		return err
	case m.installed != f.installed && m.functions[f.Name] != nil:
		return errorf("TRYAGAIN the command was not carried out: the script has changed")
	}
	return refusal
}

// machineThat returns the machine. It asks again unless the known one has some property, because
// another script may have been pushed.
func (c *conn) machineThat(fits func(*machine) bool) (*machine, error) {
	if m := c.server.machine.Load(); fits(m) {
		return m, nil
	}
	return c.describe()
}

// find returns the function that a command names, and its arguments. TIDELOCK.CALL before the name
// reaches a function that a command of the API hides.
func (c *conn) find(args [][]byte) (f *function, rest [][]byte, err error) {
	if string(c.name) == "tidelock.call" && len(args) > 1 {
		args = args[1:]
		c.name = appendLower(c.name[:0], args[0][:min(len(args[0]), maxShown)])
	}
	fits := func(m *machine) bool {
		if f = m.functions[string(args[0])]; f == nil {
			f = m.functions[string(c.name)]
		}
		return f != nil && f.takes(len(args)-1)
	}
	if m := c.server.machine.Load(); fits(m) && !c.isOutdated(m, f) {
		return f, args[1:], nil
	}
	m, err := c.describe()
	switch {
	case err != nil:
		return nil, nil, err
	case fits(m):
		return f, args[1:], nil
	case f == nil:
		return nil, nil, unknownCommand(args)
	}
	return nil, nil, wrongCount(f.Name)
}

// takes reports whether the function can be called with n arguments.
func (f *function) takes(n int) bool {
	named := len(f.Parameters)
	return f.Parameters == nil || (n <= named || f.IsVariadic) && (n >= named || !f.isRedis)
}

// isKey reports whether parameter i is called key.
func (f *function) isKey(i int) bool { return i < len(f.Parameters) && f.Parameters[i] == "key" }

// isText reports whether parameter i is a string: by its annotation, or else because it is a key.
func (f *function) isText(i int) bool { return i < len(f.texts) && f.texts[i] }

func (f *function) findTexts(names *valuetype.Names) {
	for i := range f.Parameters {
		declared := f.Annotation(i).Type
		f.texts = append(f.texts,
			declared == "" && f.isKey(i) || declared != "" && names.OrAny(declared).IsText())
	}
}

// cost returns an upper bound of the memory that a call needs until it is answered.
func (f *function) cost(args [][]byte, limit jsonvalue.Limit) int {
	size, parsing := len(f.Name)+len(args)*itemBytes, 0
	for i, arg := range args {
		size += len(arg)
		if !f.isRedis && !f.isText(i) {
			size, parsing = size+len(arg)*5/4, max(parsing, limit.Cost(arg)) // a float may grow
		}
	}
	return parsing + callCopies*min(size, int(limit))
}

// appendCall appends the encoded call. It stops soon after the limit; the caller checks the size.
func (f *function) appendCall(
	dst []byte, args [][]byte, limit jsonvalue.Limit,
) (_ []byte, err error) {
	start := len(dst)
	dst = value.AppendString(value.AppendArray(dst, 1+len(args)), f.Name)
	for i, arg := range args {
		isText := f.isRedis || f.isText(i)
		if n := len(dst) - start; n > int(limit) || isText && n+len(arg) > 2*int(limit) {
			return nil, errorf("ERR the command has %d bytes, at most %d", max(n, sizeOf(args)),
				limit-itemBytes)
		}
		if isText {
			dst = value.AppendString(dst, arg)
		} else if dst, err = f.appendTyped(dst, arg, limit); errors.Is(err, core.ErrTooLarge) {
			return nil, err
		} else if err != nil {
			return nil, &core.Failure{
				Code: "bad_arguments", Message: fmt.Sprintf("argument %d: %v", i+1, err),
			}
		}
	}
	return dst, nil
}

// appendTyped appends an argument as jsonvalue.Literal does. Only a number that a reply would spell
// differently, such as 1.50, stays a string: Redis clients expect to read what they wrote.
func (f *function) appendTyped(dst, arg []byte, limit jsonvalue.Limit) ([]byte, error) {
	parsed, err := jsonvalue.Exact(limit).Literal(dst, arg)
	if err != nil && !jsonvalue.IsRounded(err) {
		return nil, err
	}
	r := value.NewReader(parsed[len(dst):])
	t, _ := r.Next()
	if t.Kind == value.Number && bytes.IndexByte(arg, '{') < 0 && // not {"@number":…}
		!bytes.Equal(textOf(parsed[len(dst):]), arg) {
		return value.AppendString(dst, arg), nil
	}
	if t.Kind >= value.Array {
		parsed = append(parsed[:len(dst)], jsonvalue.For(f.language, parsed[len(dst):])...)
	}
	return parsed, jsonvalue.ErrorFor(f.language, err)
}

// textOf returns the bytes of an encoded string, and any other value as JSON.
func textOf(encoded []byte) []byte {
	r := value.NewReader(encoded)
	if t, _ := r.Next(); t.Kind == value.String {
		return t.Bytes
	}
	text, _ := jsonvalue.Append(nil, encoded) // values of the machine are valid
	return text
}
