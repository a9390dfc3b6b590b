// Package calltext parses calls of a machine, one per line: in JSON for tidelock run, and in the
// plain form, such as put x 1, for that command, tidelock dev and tidelock batch.
package calltext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// Request is a parsed line: a command, a query or neither, and optionally a new time.
type Request struct {
	Command, Query []byte
	Time           *int64 // in milliseconds
}

// Parse parses a line: ["put","x",1] is a command, {"query":["get","x"]} a query, and
// {"time":60000} sets the clock, alone or with a query. The error is ErrCharacter for a character
// that is not allowed in JSON.
func Parse(line []byte) (Request, error) { return parseIn(scripting.OldestLanguage, line) }

// parseIn is Parse for a script in a version of the language.
func parseIn(language uint32, line []byte) (r Request, err error) {
	if line, err = typed(line); err != nil {
		return r, err
	}
	var call []json.RawMessage
	if line = bytes.TrimSpace(line); bytes.HasPrefix(line, []byte("[")) {
		if err = decode(line, &call); err == nil {
			r.Command, err = encode(language, call)
		}
		return r, err
	}
	var object struct {
		Time  *int64
		Query *[]json.RawMessage
	}
	if err = decode(line, &object); err != nil {
		return r, err
	}
	switch r.Time = object.Time; {
	case object.Query != nil:
		r.Query, err = encode(language, *object.Query)
	case object.Time == nil:
		err = errors.New(`must be ["put","x",1], {"query":[…]} or {"time":…}`)
	}
	return r, err
}

func decode(line []byte, target any) error {
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(target); err != nil {
		return err
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return errors.New("the line has more than one JSON value")
	}
	return nil
}

func encode(language uint32, call []json.RawMessage) ([]byte, error) {
	values := make([]any, len(call))
	for i, text := range call {
		data, err := jsonvalue.Exact(0).Literal(nil, text)
		if jsonvalue.ErrorFor(language, err) == nil {
			values[i], err = value.ToAny(data)
		}
		if err != nil {
			return nil, fmt.Errorf("argument %d: %w", i, err)
		}
	}
	if len(values) > 0 {
		if name, ok := values[0].(string); ok {
			return scripting.EncodeCallIn(language, name, values[1:]...)
		}
	}
	return nil, errors.New("a call must begin with a name")
}
