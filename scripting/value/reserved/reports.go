package reserved

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// EncodeReport makes the query Stats, Logs or Attempts.
func EncodeReport(name, argument string) []byte {
	return value.AppendString(value.AppendString(value.AppendArray(nil, 2), name), argument)
}

// DecodeReport reads the result of EncodeReport. It rejects other calls quickly.
func DecodeReport(data []byte) (name, argument string, ok bool) {
	r := value.NewReader(data)
	if n, _ := r.Array(); n != 2 {
		return "", "", false
	}
	text, _ := r.Text()
	switch string(text) {
	case Stats, Logs, Attempts:
		t, err := r.Next()
		return string(text), string(t.Bytes), err == nil && t.Kind == value.String
	}
	return "", "", false
}

// ReportIn returns the JSON in the result of such a query, or explains its error.
func ReportIn(result []byte, err error) ([]byte, error) {
	f, ok := errors.AsType[*core.Failure](err)
	if ok && f.Code == "unknown_query" && !NeedsScript(err) {
		return nil, &core.Failure{Code: f.Code, Message: "the node that has answered keeps no " +
			"statistics of functions: that takes a Lua machine"}
	}
	if err != nil {
		return nil, err
	}
	r := value.NewReader(result)
	if t, err := r.Next(); err == nil && t.Kind == value.String && json.Valid(t.Bytes) {
		return t.Bytes, nil
	}
	return nil, fmt.Errorf("%w: the machine has not answered with statistics", value.ErrInvalid)
}
