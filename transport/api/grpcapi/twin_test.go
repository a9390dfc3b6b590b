package grpcapi

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// encodeCall encodes the call of a function of the machine.
func encodeCall(name string, args ...*structpb.Value) ([]byte, error) {
	if strings.HasPrefix(name, "@") {
		return nil, api.Malformed("%s is a call of the machine itself", name)
	}
	data := value.AppendString(value.AppendArray(nil, 1+len(args)), name)
	var text []byte
	for i, arg := range args {
		var err error
		text = appendJSON(text[:0], arg)
		if data, err = jsonvalue.Parse(data, text); err != nil {
			var syntax *jsonvalue.SyntaxError
			if errors.As(err, &syntax) { // the client has not written the text
				return nil, api.Malformed("argument %d: %s", i+1, syntax.Reason)
			}
			return nil, err
		}
	}
	return data, nil
}

// appendJSON appends a value as JSON for package jsonvalue. Numbers are written as JavaScript does:
// an integer from 2^53 to 10^21 has all its digits and is refused, because the client may have
// rounded it. A value without a kind appends nothing, which is refused, too.
func appendJSON(dst []byte, v *structpb.Value) []byte {
	switch kind := v.GetKind().(type) {
	case *structpb.Value_NullValue:
		return append(dst, "null"...)
	case *structpb.Value_BoolValue:
		return strconv.AppendBool(dst, kind.BoolValue)
	case *structpb.Value_NumberValue:
		return appendNumber(dst, kind.NumberValue)
	case *structpb.Value_StringValue:
		return jsonvalue.AppendString(dst, kind.StringValue)
	case *structpb.Value_ListValue:
		dst = append(dst, '[')
		for i, element := range kind.ListValue.GetValues() {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = appendJSON(dst, element)
		}
		return append(dst, ']')
	case *structpb.Value_StructValue:
		dst = append(dst, '{')
		separator := ""
		for key, field := range kind.StructValue.GetFields() {
			dst = jsonvalue.AppendString(append(dst, separator...), key)
			dst = appendJSON(append(dst, ':'), field)
			separator = ","
		}
		return append(dst, '}')
	}
	return dst
}

func appendNumber(dst []byte, f float64) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, `{"@number":"nan"}`...)
	case math.IsInf(f, 1):
		return append(dst, `{"@number":"inf"}`...)
	case math.IsInf(f, -1):
		return append(dst, `{"@number":"-inf"}`...)
	case math.Abs(f) < 1e21 && f == math.Trunc(f):
		return strconv.AppendFloat(dst, f, 'f', -1, 64)
	}
	return strconv.AppendFloat(dst, f, 'g', -1, 64)
}

// decode returns a value of the machine, which is canonical.
func decode(canonical []byte) (*structpb.Value, error) {
	text, err := jsonvalue.Append(nil, canonical)
	if err != nil {
		return nil, err
	}
	v := new(structpb.Value)
	return v, protojson.Unmarshal(text, v)
}
