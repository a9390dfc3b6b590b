package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// The bodies of /v1/batch, /v1/batches and /v1/streams have one JSON object on each line, so that a
// line which cannot be read fails alone.

const (
	// maxLines bounds the calls of a batch, and the streams of a request.
	maxLines = 1024
	// lineBytes is the memory for a call of a batch, beside its arguments and its result.
	lineBytes = 768
)

// lineKind is what a line asks for. It is the member of the line that has the name.
type lineKind string

// The kinds of lines.
const (
	sessionLine lineKind = "session"
	tokenLine   lineKind = "token"
	commandLine lineKind = "command"
	queryLine   lineKind = "query"
	awaitLine   lineKind = "await"
	followLine  lineKind = "follow"
	watchLine   lineKind = "watch"
	keysLine    lineKind = "watch_keys"
)

// The kinds that each route takes.
var (
	batchLines  = []lineKind{commandLine, queryLine, awaitLine, sessionLine}
	sharedLines = []lineKind{commandLine, queryLine, awaitLine, tokenLine}
	streamLines = []lineKind{followLine, watchLine, keysLine}
)

// lineMembers has the other members that each kind of line may have.
var lineMembers = map[lineKind][]string{
	sessionLine: {"done", "after"},
	tokenLine:   {"session", "done", "after"},
	commandLine: {"args", "seq", "key", "may_wait"},
	queryLine:   {"args", "read", "max_stale", "at_least"},
	awaitLine:   {"args", "wait"},
	followLine:  {"args", "from", "read", "max_stale", "at_least", "token", "machine"},
	watchLine:   {"from", "token", "machine"},
	keysLine:    {"from", "token", "machine"},
}

// line is a line of a body.
type line struct {
	kind    lineKind // empty if err is set, unless it is tokenLine
	name    string   // of the function, the topic or the session, or the prefix
	args    arguments
	options api.Options // those of the request, and its own
	number  uint64      // seq, or done
	// after is the seq of the command that must precede this one; zero: none. The line of the
	// session has that for its first command, and isOrdered.
	after     uint64
	isOrdered bool
	mayWait   bool
	from      string
	machine   string            // empty: that of the URL
	client    *core.Credentials // of its token; nil: it has none
	batch     *batch            // of a call
	size      int               // of its canonical form
	err       error             // why the line cannot be read
}

// readLines reads a body whose lines are of some kinds. It needs no machine; see fitLines.
func (x *exchange) readLines(kinds []lineKind) ([]line, error) {
	if err := x.refuseSingleOptions(); err != nil {
		return nil, err
	}
	text, err := x.body()
	if err != nil {
		return nil, err
	}
	n := 0
	for row := range bytes.Lines(text) {
		n += min(len(bytes.TrimSpace(row)), 1)
	}
	if n == 0 {
		return nil, api.Malformed("the body must have a JSON object on each line")
	}
	heads := 1 // may name a session
	if x.isShared {
		heads = maxLines
	}
	if n > maxLines+heads {
		return nil, errManyLines
	}
	if err := x.hold.Take(n*lineBytes+len(text), len(text)); err != nil {
		return nil, err
	}
	lines, free := make([]line, 0, n), make([]byte, 0, len(text))
	for row := range bytes.Lines(text) {
		if row = bytes.TrimSpace(row); len(row) == 0 {
			continue
		}
		var client *core.Credentials
		if x.isShared {
			client, row = cutToken(row)
		}
		data, rounded, err := x.convertLine(free, row)
		if errors.Is(err, core.ErrBusy) {
			return nil, err
		}
		lines = append(lines, line{options: x.options, client: client, size: len(data), err: err})
		free = data[len(data):]
		l := &lines[len(lines)-1]
		if err == nil {
			if l.err = l.read(data, kinds); l.err != nil {
				l.kind = ""
			}
			l.args.rounded = rounded
		}
		if l.err != nil && x.isShared && !l.classify(row) {
			return nil, api.Malformed("line %d must be an object with either a token or a call", len(lines))
		}
	}
	x.hold.Set(x.hold.Bytes() - cap(text)) // it is garbage
	return lines, nil
}

// fitLines gives the arguments of lines the form that the machine gets.
func (x *exchange) fitLines(lines []line) error {
	dates := dateReader{exchange: x}
	for i := range lines {
		if l := &lines[i]; l.err == nil {
			switch err := x.fit(&l.args, l.options.Level); {
			case err == nil:
				dates.read(l)
			case errors.Is(err, l.args.rounded):
				l.kind, l.err = "", err
			default:
				return err
			}
		}
	}
	return nil
}

var errManyLines = fmt.Errorf("%w: a request has at most %d calls or streams",
	core.ErrTooLarge, maxLines)

// refuseSingleOptions refuses the options that only a request with one call can have.
func (x *exchange) refuseSingleOptions() error {
	if x.options.Key != "" || x.options.Wait != 0 || x.from() != "" {
		return api.Malformed("%s takes no %s, Raft-Wait or Last-Event-ID; each line has its own key, "+
			"wait or from", x.request.URL.Path, api.KeyName)
	}
	return x.only()
}

// convertLine returns the canonical form of a line, in free if it fits, and counts its copies.
func (x *exchange) convertLine(free, text []byte) (data []byte, rounded, err error) {
	limit, before := jsonvalue.Limit(x.server.node.MaxRequestBytes), x.hold.Bytes()
	if err := x.hold.Take(limit.Cost(text), len(text)); err != nil {
		return free, nil, err
	}
	data, err = jsonvalue.Exact(limit).Envelope(free, text)
	x.hold.Set(before)
	switch rounded, err = splitRounded(err); {
	case errors.Is(err, core.ErrTooLarge):
		return free, nil, err
	case err != nil:
		return free, nil, invalidJSON(err, "each line of the body must be a JSON object")
	}
	return data, rounded, x.hold.Take(callCopies*len(data), len(text))
}

// read sets the fields from the canonical form of a line.
func (l *line) read(data []byte, kinds []lineKind) error {
	type member struct{ name, value []byte }
	var room [8]member
	members, r := room[:0], value.NewReader(data)
	head, _ := r.Next() // jsonvalue has written it
	for i := 0; head.Kind == value.Map && i < head.Len && len(members) < len(room); i++ {
		key, _ := r.Next()
		start := r.Pos()
		if err := r.Skip(); err != nil {
			return api.Malformed("%v", err)
		}
		// A null must not leave the line with the credentials or the machine of the request.
		if data[start] == msgpack.CodeNil && string(key.Bytes) != "token" &&
			string(key.Bytes) != "machine" {
			continue
		}
		at := slices.IndexFunc(kinds, func(k lineKind) bool { return string(k) == string(key.Bytes) })
		if at < 0 || l.kind != "" {
			members = append(members, member{key.Bytes, data[start:r.Pos()]})
			continue
		}
		l.kind = kinds[at]
		if err := l.setName(data[start:r.Pos()]); err != nil {
			return err
		}
	}
	if l.kind == "" {
		var names []string
		for _, k := range kinds {
			names = append(names, string(k))
		}
		return api.Malformed("a line must be an object with one of %s", strings.Join(names, ", "))
	}
	allowed := lineMembers[l.kind]
	for _, m := range members {
		at := slices.IndexFunc(allowed, func(name string) bool { return name == string(m.name) })
		if at < 0 {
			return api.Malformed("a line with %s cannot have %.64q, but %s", l.kind, m.name,
				strings.Join(allowed, ", "))
		}
		if err := l.set(allowed[at], m.value); err != nil {
			return err
		}
	}
	if l.number != 0 && l.options.Key != "" {
		return api.Malformed("a command has a seq or an idempotency key, not both")
	}
	if l.kind == commandLine && l.name == reserved.Withdraw && (l.number == 0 || len(members) > 1) {
		return api.Malformed("%s takes a seq and nothing else", l.name)
	}
	return nil
}

func (l *line) setName(data []byte) error {
	r := value.NewReader(data)
	t, _ := r.Next()
	if l.kind == tokenLine && t.Kind == value.String {
		if l.client == nil { // or cutToken has read it
			l.client = ofToken(t.Bytes)
		}
		return nil
	}
	l.name = string(t.Bytes)
	switch {
	case t.Kind != value.String:
		return api.Malformed("%s must be a string", l.kind)
	case l.kind == watchLine || l.kind == keysLine:
		return nil
	case l.name == "":
		return api.Malformed("%s must not be empty", l.kind)
	case l.name[0] == '@' && (l.name != reserved.Withdraw || l.kind != commandLine):
		return api.Malformed("%s is a reserved call", l.name)
	}
	return nil
}

// set sets a member to an encoded value.
func (l *line) set(name string, data []byte) (err error) {
	r := value.NewReader(data)
	t, _ := r.Next()
	isWhole := t.Kind == value.Number && t.Number >= 0 && t.Number <= value.MaxInteger &&
		t.Number == math.Trunc(t.Number)
	switch name {
	case "args":
		l.args, err = splitArguments(data)
	case "seq", "done", "after", "at_least":
		if !isWhole || name == "seq" && t.Number == 0 {
			return api.Malformed("%s must be a positive integer", name)
		}
		switch name {
		case "at_least":
			l.options.AtLeast = core.Index(t.Number)
		case "after":
			l.after, l.isOrdered = uint64(t.Number), true
		default:
			l.number = uint64(t.Number)
		}
	case "may_wait":
		l.mayWait = t.Bool
		if t.Kind != value.Bool {
			return api.Malformed("%s must be true or false", name)
		}
	default:
		if t.Kind != value.String {
			return api.Malformed("%s must be a string", name)
		}
		return l.setText(name, string(t.Bytes))
	}
	return err
}

func (l *line) setText(name, text string) error {
	switch name {
	case "from":
		l.from = text
		return nil
	case "session":
		l.name = text
		if text == "" {
			return api.Malformed("session must not be empty")
		}
		return nil
	case "machine":
		l.machine = text
		if text == "" {
			return api.Malformed("machine must not be empty")
		}
		return nil
	case "token":
		l.client = ofToken(text)
		return nil
	case "key":
		return l.options.SetKey([]string{text})
	}
	return l.options.Set(strings.ReplaceAll(name, "_", "-"), text)
}

// ofToken returns the credentials for the token on a line.
func ofToken[T string | []byte](token T) *core.Credentials {
	return api.Credentials([]string{"Bearer " + string(token)}, nil)
}

// appendNumber appends a further member of a JSON object.
func appendNumber(dst []byte, name string, n uint64) []byte {
	return strconv.AppendUint(appendName(dst, name), n, 10)
}

// appendText appends a further member of a JSON object.
func appendText(dst []byte, name, text string) []byte {
	return jsonvalue.AppendString(appendName(dst, name), text)
}

func appendName(dst []byte, name string) []byte {
	return append(append(append(dst, `,"`...), name...), `":`...)
}

// appendError appends the members of a line that describe an error.
func appendError(dst []byte, err error) []byte {
	o := outcomeOf(err)
	dst = appendText(appendText(dst, "error", o.Name), "message", api.BodyAs("", err).Message)
	if wait := core.RetryAfter(err); wait > 0 {
		dst = appendNumber(dst, "retry_after_ms", uint64(max(wait.Milliseconds(), 1)))
	}
	return appendNumber(dst, "status", uint64(o.HTTP))
}
