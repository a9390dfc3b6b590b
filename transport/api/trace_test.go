package api

import (
	"reflect"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestOnlyValidTracesAreTaken(t *testing.T) {
	const id, span = "-f000000000000001000000000000000a", "-0000000000000003"
	for header, want := range map[string]*core.Trace{
		"00" + id + span + "-01":      {High: 0xf<<60 | 1, Low: 10, Span: 3, Sampled: true},
		"01" + id + span + "-02-more": {High: 0xf<<60 | 1, Low: 10, Span: 3},

		"00" + id + span + "-01-more":                  nil,
		"ff" + id + span + "-01":                       nil,
		"00" + id + span:                               nil,
		"00" + id + "-0000000000000000-01":             nil,
		"00-" + strings.Repeat("0", 32) + span + "-01": nil,
		"00" + strings.ToUpper(id) + span + "-01":      nil,
		"": nil,
	} {
		var o Options
		o.SetTrace([]string{header})
		if !reflect.DeepEqual(o.Trace, want) {
			t.Errorf("%q: got %+v, want %+v", header, o.Trace, want)
		}
	}
}
