package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// admitLong gives a long query its time. No page of another origin may send one, not even of an
// origin that Config.Origins allows.
func (x *exchange) admitLong(what string) error {
	unsafe := *x.request
	unsafe.Method = http.MethodPost // Check admits every GET
	if new(http.CrossOriginProtection).Check(&unsafe) != nil {
		return problem(http.StatusForbidden, "origin",
			"%s is not allowed from a page of another origin", what)
	}
	x.options.Timeout = cmp.Or(x.options.Timeout, api.MaxTimeout)
	return nil
}

// eval runs read-only Lua on the state.
func (x *exchange) eval() error {
	if err := x.admitLong("eval"); err != nil {
		return err
	}
	query, err := x.evalQuery()
	if err != nil {
		return err
	}
	reply, err := x.do(core.RequestQuery, query)
	lines, result, err := reserved.EvalIn(reply.Result.Value, err)
	if err != nil {
		return err
	}
	var output []byte
	if len(lines) > 0 {
		list, _ := json.Marshal(lines) // strings have no error
		output = append([]byte(`,"output":`), list...)
	}
	body, err := x.bufferWith(len(output), core.RequestQuery, result)
	if err == nil {
		body, err = appendValue(body, result, reply.Index)
	}
	if err != nil {
		return err
	}
	x.w.Header().Set("Raft-Index", strconv.FormatUint(uint64(reply.Index), 10))
	x.send(http.StatusOK, append(append(body[:len(body)-1], output...), "}\n"...))
	return nil
}

// evalQuery reads the body {"source":…}.
func (x *exchange) evalQuery() ([]byte, error) {
	if err := x.only(); err != nil {
		return nil, err
	}
	text, err := x.body()
	if err != nil {
		return nil, err
	}
	var body struct{ Source string }
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if decoder.Decode(&body) != nil || decoder.More() || strings.TrimSpace(body.Source) == "" {
		return nil, api.Malformed(`the body must be JSON with some Lua, as in {"source":"kv:len()"}`)
	}
	return reserved.EncodeEval(body.Source)
}

// evalOperation describes the route of eval in OpenAPI, and no other.
func evalOperation(pattern string) object {
	if pattern != "POST /v1/eval" {
		return nil
	}
	text := object{"type": "string"}
	return object{
		"summary":     "Runs read-only Lua with the collections as global variables.",
		"requestBody": object{"content": inJSON(objectSchema(object{"source": text}, "source"))},
		"responses": responses(objectSchema(object{
			"value": object{}, "index": object{"type": "integer", "format": "int64"},
			"output": object{"type": "array", "items": text},
		}, "value", "index")),
	}
}
