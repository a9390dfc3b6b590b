// Package govalue (not meant for users) converts between Go values and the values of package value.
// The encoder and the decoder are those of github.com/vmihailenco/msgpack/v5, with its struct tags
// and its interfaces for custom encodings. This package adds what a machine needs:
//
//	time.Time         milliseconds since 1970, as ctx.time(); decoded in UTC
//	integers          at most 2^53; decoded only into a type that can hold them
//	float32           decoded from any number in its range
//	[]byte            a string
//	maps              keys are integers or strings; the empty map and one with keys 1…n are lists
//	nil               left out of a struct, kept in a list, refused in a map; decoded as a zero value
//	interface values  decoded as by value.ToAny
//
// A struct is decoded from a table by the names of its fields, or from a list by their order. Keys
// without a field are skipped, unless one differs from a missing field only in case, or the type
// has no tags and no table of the value names any of its fields. In decoding, the name in a json
// tag is a second name, and an embedded struct is filled even if another field has taken one of its
// names.
//
// In encoding, a struct with json tags has the fields that package encoding/json would write: by
// their names, "-", omitempty and omitzero, and with embedded structs flattened. A msgpack tag
// overrides the json tag of its field.
//
// Decode reads most results in one pass. It leaves a result to the library, which takes several
// times as long, if it meets a custom decoder, an array type or a struct with an embedded field.
//
// A custom decoder reads the canonical form, without these conversions. Extension types other than
// time are refused.
package govalue

import (
	"reflect"

	"github.com/tidelock-raft/tidelock/scripting/internal/gocodec"
)

// Append appends the canonical form of v. Errors wrap value.ErrInvalid, and name the field.
func Append(dst []byte, v any) ([]byte, error) { return gocodec.AppendArgument(dst, v) }

// AppendDocument is Append for the argument of a call. A script from version 10 of the language on
// gets an empty map or struct as an empty object. A value that value.FromAnyExact takes, such as
// one that package json has decoded, may have nil in its maps.
func AppendDocument(dst []byte, v any) ([]byte, error) { return gocodec.AppendDocument(dst, v) }

// Decode decodes the value that fills src. It checks all lengths and the depth before the library
// sees them. The result shares no memory with src, and takes at most 64 MiB and 64 bytes for each
// byte of src. Errors wrap value.ErrInvalid, and name the field.
func Decode[T any](src []byte) (result T, err error) {
	v, err := gocodec.DecodeResult(src, reflect.TypeFor[T]())
	if err == nil {
		result = *v.Addr().Interface().(*T)
	}
	return result, err
}
