package gocodec

import (
	"reflect"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Replicas of different releases must decode a command alike, down to the text of an error.
func TestArgumentsIgnoreJSONTags(t *testing.T) {
	type account struct {
		ID int `json:"number"`
	}
	for key, want := range map[string]string{
		"number": `gocodec.account has no field "number"`,
		"Number": `gocodec.account has no field "Number"`,
	} {
		data := value.AppendNumber(value.AppendString(value.AppendMap(nil, 1), key), 7)
		if _, err := DecodeArgument(data, reflect.TypeFor[account]()); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
