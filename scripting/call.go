package scripting

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// The limits of a call.
const (
	MaxCall      = script.MaxCall      // bytes of a command or query
	MaxLargeCall = script.MaxLargeCall // from version 7 of the language on
	MaxArguments = script.MaxArguments
)

// ErrCall is wrapped by errors of EncodeCall.
var ErrCall = errors.New("scripting: not a call")

// EncodeCall encodes the call of a command or query: an array of its name and arguments, which
// value.FromAny encodes. Names that begin with @ are reserved for the machine. Errors wrap ErrCall
// or value.ErrInvalid.
func EncodeCall(name string, args ...any) ([]byte, error) {
	return EncodeCallIn(OldestLanguage, name, args...)
}

// EncodeCallIn is EncodeCall for a script in a version of the language. From version 10 on it keeps
// empty maps, and nil in maps, as value.FromAnyExact does.
func EncodeCallIn(language uint32, name string, args ...any) ([]byte, error) {
	encode := value.FromAny
	if language >= jsonvalue.ExactFrom {
		encode = value.FromAnyExact
	}
	if !script.IsName(strings.TrimPrefix(name, "@")) || len(args) > MaxArguments {
		return nil, fmt.Errorf("%w: '%s' with %d arguments, at most %d", ErrCall, name, len(args),
			MaxArguments)
	}
	data := value.AppendString(value.AppendArray(nil, 1+len(args)), name)
	for i, arg := range args {
		var err error
		if data, err = encode(data, arg); err != nil {
			return nil, fmt.Errorf("encode argument %d of %s: %w", i+1, name, err)
		}
	}
	if len(data) > MaxLargeCall {
		return nil, fmt.Errorf("%w: %d bytes, at most %d", ErrCall, len(data), MaxLargeCall)
	}
	return data, nil
}

// DecodeValue decodes a result; see value.ToAny.
func DecodeValue(data []byte) (any, error) { return value.ToAny(data) }

// The codes of failures that the machine reports. A script may use BadArguments and Duplicate too.
const (
	UnknownCommand = script.UnknownCommand // the script has no such command
	UnknownQuery   = script.UnknownQuery   // the script has no such query
	BadArguments   = script.BadArguments   // the call cannot be read, or has too many arguments
	Error          = script.Error          // an error in the script, with file and line
	Limit          = script.Limit          // too many steps, too much memory, or too deep
	Duplicate      = script.Duplicate      // a write would give a unique index two equal rows
)
