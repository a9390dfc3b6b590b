package jsonvalue

import (
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

func TestEmptyMapIsAnObject(t *testing.T) {
	got, err := Append(nil, value.AppendArray(value.AppendMap(value.AppendArray(nil, 2), 0), 0))
	if string(got) != "[{},[]]" || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
}
