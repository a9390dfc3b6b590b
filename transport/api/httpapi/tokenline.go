package httpapi

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// cutToken returns the credentials of a line that begins with a token without escapes, and changes
// the line into one with an empty token. A JWT is most of its batch, and converting the line would
// copy it several times. Other lines are returned as they are, with nil.
func cutToken(text []byte) (*core.Credentials, []byte) {
	const start = `{"token":"`
	rest, hasStart := bytes.CutPrefix(text, []byte(start))
	if !hasStart {
		return nil, text
	}
	n := bytes.IndexByte(rest, '"')
	if n < 0 || bytes.IndexByte(rest[:n], '\\') >= 0 {
		return nil, text
	}
	from := ofToken(rest[:n])
	copy(text[n:], start)
	return from, text[n:]
}

// classify decides by the names of its members whether a line of a shared request that cannot be
// read is a call or begins a batch. It reports false if the line could be either. No call may run
// then: it could get the token of another batch, or its answer the number of another user's call.
func (l *line) classify(text []byte) bool {
	names, isWhole := memberNames(text)
	hasToken := slices.Contains(names, tokenLine)
	hasCall := slices.ContainsFunc(names, func(name lineKind) bool {
		return name == commandLine || name == queryLine || name == awaitLine
	})
	if hasToken && !hasCall {
		l.kind, l.client = tokenLine, nil
		l.err = api.Malformed(`the first line of a batch must be {"token":TOKEN}, with a string, ` +
			"and may also have session, done and after") // the error of reading could quote the token
		return true
	}
	mayHideToken := !isWhole && bytes.Contains(text, []byte(tokenLine))
	return hasCall && !hasToken && !mayHideToken
}

// memberNames returns the sharedLines among the names in a JSON object, as far as it can be read,
// and whether all is JSON. It takes values that package jsonvalue refuses, such as large integers.
func memberNames(text []byte) (names []lineKind, isWhole bool) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	if first, _ := decoder.Token(); first != json.Delim('{') {
		return nil, false
	}
	for decoder.More() {
		key, _ := decoder.Token()
		name, ok := key.(string)
		if !ok {
			break
		}
		if slices.Contains(sharedLines, lineKind(name)) && !slices.Contains(names, lineKind(name)) {
			names = append(names, lineKind(name))
		}
		if decoder.Decode(new(json.RawMessage)) != nil {
			break
		}
	}
	return names, json.Valid(text)
}
