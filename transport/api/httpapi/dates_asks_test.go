package httpapi

import (
	"context"
	"net/http/httptest"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// countedDescriber describes a script whose command note takes any value.
type countedDescriber struct {
	core.Service
	asks int
	err  error
}

func (d *countedDescriber) DescribeFor(context.Context) (core.Description, error) {
	d.asks++
	note := core.Function{Name: "note", Parameters: []string{"v"}}
	return core.Description{Language: 1, Functions: []core.Function{note}}, d.err
}

func TestDatesAsTextNeedOneDescription(t *testing.T) {
	d := new(countedDescriber)
	x := &exchange{request: httptest.NewRequest("POST", "/", nil), machine: &api.Machine{Service: d}}
	args := arguments{count: 1, list: value.AppendString(nil, "1970-01-01T00:00:01.005Z")}
	lines := make([]line, maxLines)
	for i := range lines {
		lines[i] = line{kind: commandLine, name: "note", args: args}
	}
	for i, want := range []countedDescriber{{asks: 1, err: api.ErrNoLeader}, {asks: 1}, {asks: 0}} {
		d.asks, d.err = 0, want.err
		if err := x.fitLines(lines); err != nil || d.asks != want.asks {
			t.Errorf("batch %d: got %d descriptions and %v, want %d", i, d.asks, err, want.asks)
		}
	}
}
