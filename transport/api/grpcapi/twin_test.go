package grpcapi

import (
	"bytes"
	"errors"
	"math"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
)

// encodeCall is the dumb twin of encoder: it encodes a call by way of a tree and JSON.
func encodeCall(name string, args ...*structpb.Value) ([]byte, error) {
	if strings.HasPrefix(name, "@") {
		return nil, api.Malformed("%s is a reserved call", name)
	}
	data := value.AppendString(value.AppendArray(nil, 1+len(args)), name)
	var text []byte
	for i, arg := range args {
		var err error
		text = appendJSON(text[:0], arg)
		if data, err = jsonvalue.Exact(0).Parse(data, text); err != nil {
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

// decode is the dumb twin of appendValue.
func decode(canonical []byte) (*structpb.Value, error) {
	text, err := jsonvalue.Append(nil, canonical)
	if err != nil {
		return nil, err
	}
	v := new(structpb.Value)
	return v, protojson.Unmarshal(text, v)
}

// samples are arguments in JSON, valid and not.
var samples = []string{
	`null`, `true`, `-0`, `1.5`, `9007199254740991`, `9007199254740992`, `-1e20`, `1e21`, `""`,
	`"é\n"`,
	`[]`, `{}`, `[null,[1,"x"],{}]`, `{"b":1,"a":{"c":null},"":[]}`, `{"@key":1,"@@key":2}`,
	`{"@@bytes":"x"}`, `{"@bytes":"/w=="}`, `{"@bytes":"eA"}`, `{"@bytes":"!"}`, `{"@bytes":1}`,
	`{"@bytes":"x","other":null}`, `{"@number":"nan"}`, `{"@number":"-inf"}`, `{"@number":"1"}`,
	`{"@map":[]}`, `{"@map":{}}`, `{"@map":[[2,"b"],[1,"a"],[3,null]]}`, `{"@map":[[1,1],[1,2]]}`,
	`{"@map":[[7,{"@map":[[{"@bytes":"/w=="},1],["@x",2]]}],["k",[]]]}`, `{"@map":[[1.5,1]]}`,
	`{"@map":[[[],1]]}`, `{"@map":[[null,1]]}`, `{"@map":[[1]]}`, `{"@map":[[1,2,3]]}`,
	`{"@map":["x"]}`,
	`{"` + strings.Repeat("k", value.MaxKey) + `":1}`,
	`{"k` + strings.Repeat("k", value.MaxKey) + `":1}`,
	`[{"a":"` + strings.Repeat("x", 20_000) + `"},{"@bytes":"` + strings.Repeat("/", 400) + `"}]`,
	strings.Repeat("[", 32) + `{"@number":"inf"}` + strings.Repeat("]", 32),
	strings.Repeat("[", 32) + `{"@map":[]}` + strings.Repeat("]", 32),
	strings.Repeat(`{"a":`, 32) + "1" + strings.Repeat("}", 32),
	strings.Repeat(`{"a":`, 33) + "1" + strings.Repeat("}", 33),
}

// FuzzValuesAreConvertedAsByJSON compares both directions with their twins.
func FuzzValuesAreConvertedAsByJSON(f *testing.F) {
	for _, text := range samples {
		v := new(structpb.Value)
		if err := protojson.Unmarshal([]byte(text), v); err != nil {
			f.Fatal(err)
		}
		message, _ := proto.Marshal(&apipb.Request{Name: "f", Args: []*structpb.Value{v}})
		f.Add(message)
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		convert(message) // any bytes are safe
		request := new(apipb.Request)
		if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(message, request) != nil {
			return
		}
		for _, argument := range request.GetArgs() {
			if strings.Contains(argument.String(), "values:{}") {
				return // the twin drops the only element of a list if it has no kind
			}
		}
		message, _ = proto.Marshal(request)
		got, err := convert(message)
		want, wantErr := encodeCall(request.GetName(), request.GetArgs()...)
		if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got, want) {
			t.Fatalf("%v: got %x, %v, want %x, %v", request, got, err, want, wantErr)
		}
		if err == nil {
			compareAnswers(t, got)
		}
	})
}

func convert(message []byte) ([]byte, error) {
	e := encoder{most: api.MaxBodyBytes, hold: new(core.Hold)}
	err := e.request(message)
	return e.data, err
}

func compareAnswers(t *testing.T, canonical []byte) {
	message, err := appendValue(nil, answerValue, canonical)
	got := new(apipb.Answer)
	if err == nil {
		err = proto.Unmarshal(message, got)
	}
	want, wantErr := decode(canonical)
	if err != nil || wantErr != nil || !proto.Equal(got.GetValue(), want) {
		t.Fatalf("%x: got %v, %v, want %v, %v", canonical, got, err, want, wantErr)
	}
	if bound := wireSize(canonical); len(message) > bound {
		t.Fatalf("%x has %d bytes, more than its bound of %d", canonical, len(message), bound)
	}
	text, _ := jsonvalue.Append(nil, canonical)
	if bound := jsonvalue.Size(canonical); len(text) > bound {
		t.Fatalf("%s has %d bytes, more than its bound of %d", text, len(text), bound)
	}
}
