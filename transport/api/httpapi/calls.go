package httpapi

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// followMark is the parameter, without a value, that makes a query a stream.
const followMark = "follow"

// command calls a command of the machine.
func (x *exchange) command() error {
	data, err := x.call(x.request.PathValue("name"), false)
	if err != nil {
		return err
	}
	return x.answer(core.RequestCommand, data)
}

// query calls a query of the machine, once or as a stream.
func (x *exchange) query() error {
	isFollowed := slices.Equal(x.params[followMark], []string{""})
	if isFollowed {
		delete(x.params, followMark)
	}
	data, err := x.call(x.request.PathValue("name"), true)
	if err != nil {
		return err
	}
	if isFollowed {
		return x.follow(data)
	}
	return x.answer(core.RequestQuery, data)
}

// call encodes the call of a function with the arguments of the request.
func (x *exchange) call(name string, isQuery bool) ([]byte, error) {
	if strings.HasPrefix(name, "@") {
		return nil, api.Malformed("%s is a call of the machine itself", name)
	}
	a, err := x.arguments()
	if err != nil {
		return nil, err
	}
	var parameters []string
	if a.named != nil {
		if parameters, err = x.parametersOf(a, name, isQuery); err != nil {
			return nil, err
		}
	}
	return a.encode(name, parameters)
}

// keyValue returns the handler of a function of the machine kv, whose parameters have these names.
func keyValue(kind core.RequestKind, name string, parameters ...string) func(*exchange) error {
	return func(x *exchange) error {
		d, err := api.Describe(x.request.Context(), x.server.service)
		if err != nil {
			return err
		}
		if !api.IsKeyValue(d) {
			return problem(http.StatusNotFound, "no_route",
				"%s is for the machine kv, and %s runs; see GET /openapi.json", x.request.URL.Path, d.Name)
		}
		a, err := x.arguments()
		if err != nil {
			return err
		}
		data, err := a.encode(name, parameters)
		if err != nil {
			return err
		}
		return x.answer(kind, data)
	}
}

// answer carries out a call and writes {"value":…,"index":…}.
func (x *exchange) answer(kind core.RequestKind, data []byte) error {
	reply, err := x.do(kind, data)
	if err != nil {
		return err
	}
	body, err := appendValue(make([]byte, 0, 64+2*len(reply.Result.Value)), reply.Result.Value,
		reply.Index)
	if err != nil {
		return err
	}
	x.w.Header().Set("Raft-Index", strconv.FormatUint(uint64(reply.Index), 10))
	x.send(http.StatusOK, append(body, '\n'))
	return nil
}

// appendValue appends {"value":…,"index":…}.
func appendValue(dst, value []byte, index core.Index) ([]byte, error) {
	dst, err := jsonvalue.Append(append(dst, `{"value":`...), value)
	dst = strconv.AppendUint(append(dst, `,"index":`...), uint64(index), 10)
	return append(dst, '}'), err
}
