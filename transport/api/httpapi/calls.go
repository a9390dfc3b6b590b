package httpapi

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/internal/replies"
)

// followMark is the parameter, without a value, that makes a query a stream.
const followMark = "follow"

// freeBytes is the size up to which an answer is not refused: the refusal would be no smaller.
const freeBytes = 256

// command calls a command of the machine.
func (x *exchange) command() error { return x.callOnce(commandLine, core.RequestCommand) }

// callOnce calls a command or a query, and sends the result.
func (x *exchange) callOnce(as lineKind, kind core.RequestKind) error {
	l, err := x.call(as)
	if err != nil {
		return err
	}
	reply, err := x.doDated(l)
	if err != nil {
		return err
	}
	return x.sendValue(kind, reply)
}

// doCommand carries out a command.
func (x *exchange) doCommand(name string, a arguments) (core.Reply, error) {
	if a.named != nil {
		return x.doNamed(byname.Call{Function: name, Arguments: a.named})
	}
	return x.do(core.RequestCommand, a.inOrder(name))
}

// query calls a query of the machine, once or as a stream.
func (x *exchange) query() error {
	if !isFollowed(x.params) {
		return x.callOnce(queryLine, core.RequestQuery)
	}
	delete(x.params, followMark)
	l, err := x.call(followLine)
	if err != nil {
		return err
	}
	data, err := x.encodeQuery(l.name, l.args)
	if err != nil {
		return err
	}
	return x.follow(data)
}

// encodeQuery encodes the call of a query.
func (x *exchange) encodeQuery(name string, a arguments) ([]byte, error) {
	if a.named == nil {
		return a.inOrder(name), nil
	}
	b, err := x.bind(byname.Call{Function: name, Arguments: a.named}, true)
	if b.isForMachine(err) {
		_, _ = x.do(core.RequestQuery, b.request()) // it fails for the same reason
	}
	if err != nil {
		return nil, err
	}
	return b.request(), nil
}

// call reads the name of the function and its arguments.
func (x *exchange) call(kind lineKind) (l line, err error) {
	l = line{kind: kind, name: x.request.PathValue("name"), options: x.options}
	if strings.HasPrefix(l.name, "@") {
		return l, api.Malformed("%s is a reserved call", l.name)
	}
	if l.args, err = x.arguments(); err == nil {
		(&dateReader{exchange: x}).read(&l)
	}
	return l, err
}

// answer carries out a call and writes {"value":…,"index":…}.
func (x *exchange) answer(kind core.RequestKind, data []byte) error {
	reply, err := x.do(kind, data)
	if err != nil {
		return err
	}
	return x.sendValue(kind, reply)
}

// sendValue writes the value of a reply.
func (x *exchange) sendValue(kind core.RequestKind, reply core.Reply) error {
	body, err := x.bufferFor(kind, reply.Result.Value)
	if err == nil {
		body, err = appendValue(body, reply.Result.Value, reply.Index)
	}
	if err != nil {
		return err
	}
	x.w.Header().Set("Raft-Index", strconv.FormatUint(uint64(reply.Index), 10))
	x.send(http.StatusOK, append(body, '\n'))
	return nil
}

// bufferFor returns a buffer with room for the JSON of a value and what surrounds it, counted in
// the budget.
func (x *exchange) bufferFor(kind core.RequestKind, value []byte) ([]byte, error) {
	return x.bufferWith(0, kind, value)
}

// bufferWith is bufferFor with room for n more bytes.
func (x *exchange) bufferWith(n int, kind core.RequestKind, value []byte) ([]byte, error) {
	const frameBytes = len(`{"value":,"index":18446744073709551615}` + "\n")
	size := n + frameBytes + jsonvalue.Size(value)
	if size > freeBytes {
		if err := replies.Allocate(&x.hold, kind, size, len(value), size); err != nil {
			return nil, err
		}
	}
	return make([]byte, 0, size), nil
}

// appendValue appends {"value":…,"index":…}.
func appendValue(dst, value []byte, index core.Index) ([]byte, error) {
	dst, err := jsonvalue.Append(append(dst, `{"value":`...), value)
	dst = strconv.AppendUint(append(dst, `,"index":`...), uint64(index), 10)
	return append(dst, '}'), err
}
