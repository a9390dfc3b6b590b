package reserved

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Eval is the query @eval(source). It runs Lua, an expression or statements, with the collections
// of the script as global variables. It answers [lines, result]; the lines are those of print.
const Eval = "@eval"

// MaxEvalBytes bounds the source of Eval.
const MaxEvalBytes = 64 << 10

var errEvalAnswer = errors.New("the answer to " + Eval + " is malformed")

// EncodeEval returns the query Eval.
func EncodeEval(source string) ([]byte, error) {
	if len(source) > MaxEvalBytes {
		return nil, fmt.Errorf("%w: eval takes at most %d bytes of Lua", core.ErrTooLarge, MaxEvalBytes)
	}
	return value.AppendString(value.AppendString(value.AppendArray(nil, 2), Eval), source), nil
}

// EvalIn splits the answer to Eval into the printed lines and the encoded result. err is the error
// of the query, which it returns, with the reason if the machine lacks Eval.
func EvalIn(answer []byte, err error) (lines []string, result []byte, _ error) {
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == "unknown_query" {
		return nil, nil, &core.Failure{Code: f.Code, Message: "eval needs a machine that runs a " +
			"script: " + f.Message}
	}
	if err != nil {
		return nil, nil, err
	}
	r := value.NewReader(answer)
	n, _ := r.Array()
	head, err := r.Next()
	if n != 2 || err != nil || head.Kind != value.Array {
		return nil, nil, errEvalAnswer
	}
	for range head.Len {
		line, err := r.Next()
		if err != nil {
			return nil, nil, errEvalAnswer
		}
		lines = append(lines, string(line.Bytes))
	}
	return lines, answer[r.Pos():], nil
}
