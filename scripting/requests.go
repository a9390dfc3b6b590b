package scripting

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// OutsideRequest is the method, path, query and headers of a call that service:request has made.
type OutsideRequest = script.OutsideRequest

// HeaderLines has a line "name: value\n" for each header. The names are in lower case and sorted.
type HeaderLines = script.HeaderLines

// The limits of a request to an outside service.
const (
	MaxSegments      = script.MaxSegments      // of a path
	MaxAnswerHeaders = script.MaxAnswerHeaders // bytes of the HeaderLines of an answer
)

// maxReason is the limit of the bytes of the reason in EncodeForbidCall.
const maxReason = 1 << 10

// JoinHeaders returns the lines of headers that CheckHeader accepts.
func JoinHeaders(headers map[string]string) HeaderLines { return script.JoinHeaders(headers) }

// CheckHeader returns an error unless a header has a name in lower case, and a value of one line.
func CheckHeader(name, text string) error { return script.CheckHeader(name, text) }

// CheckSegment returns an error unless the path of a request may have a segment.
func CheckSegment(segment string) error { return script.CheckSegment(segment) }

// IsRequestMethod reports whether a request may have a method.
func IsRequestMethod(method string) bool { return script.IsMethod(method) }

// EncodeAnswerWith is EncodeAnswer with headers. Only the answer to an OutsideRequest may have any:
// nodes without version 8 of the language refuse them.
func EncodeAnswerWith(id string, status int, body []byte, headers HeaderLines) []byte {
	if headers == "" {
		return EncodeAnswer(id, status, body)
	}
	dst := value.AppendString(value.AppendArray(nil, 5), answerCommand)
	return value.AppendString(appendAnswer(dst, id, status, body), string(headers))
}

// EncodeForbidCall makes the command that holds a pending OutsideRequest which the node may not
// send. The reason has at most 1 KiB.
func EncodeForbidCall(id, reason string) []byte {
	return value.AppendString(value.AppendString(encodeCalls(2, "forbid"), id), reason)
}

// readHeaders reads the headers of an answer, if it has any.
func readHeaders(a *arguments) HeaderLines {
	if a.Left() != 1 {
		return ""
	}
	lines, last := HeaderLines(a.text(MaxAnswerHeaders)), ""
	for name, text := range lines.All() {
		if name <= last || CheckHeader(name, text) != nil {
			a.Reject("the headers are malformed, or not sorted")
		}
		last = name
	}
	return lines
}

// appendHeaders appends headers as a map.
func appendHeaders(dst []byte, lines HeaderLines) []byte {
	var fields []byte
	n := 0
	for name, text := range lines.All() {
		fields, n = value.AppendString(value.AppendString(fields, name), text), n+1
	}
	if n == 0 { // the encoding of an empty table
		return value.AppendArray(dst, 0)
	}
	return append(value.AppendMap(dst, n), fields...)
}
