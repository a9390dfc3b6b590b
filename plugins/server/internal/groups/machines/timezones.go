package machines

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// copyZoneRules gives a new machine the zone rules that its template has now. A machine that has
// received a newer release meanwhile keeps it.
func (ts *templates) copyZoneRules(ctx context.Context, g *directory.Group) error {
	id, err := ts.find(g.Like)
	if hasCode(err, directory.CodeNotFound) {
		return nil // the template was dropped
	} else if err != nil {
		return err
	}
	update, err := ts.zoneUpdateOf(ctx, id)
	if err != nil {
		return answer.Busy(fmt.Sprintf("the zone rules of machine %s cannot be read now: %v", g.Like,
			err))
	} else if update == "" {
		return nil
	}
	err = ts.command(ctx, g.ID, []byte(update))
	switch f, isRefused := errors.AsType[*core.Failure](err); {
	case !isRefused:
		return err
	case f.Code == scripting.Version:
		return nil
	default:
		return answer.Refusal(scripting.Refused, "machine %s was created, but refuses the time zone "+
			"rules of its template %s: %s", g.Name, g.Like, f.Message)
	}
}

// zoneUpdateOf returns the command that gives a new machine the zone rules of its template, or ""
// if the machine needs none.
func (ts *templates) zoneUpdateOf(ctx context.Context, template core.GroupID) (string, error) {
	query, _ := scripting.EncodeCall(reserved.TimeZones, true) // a boolean can be encoded
	reply, err := ts.send(ctx, core.Request{
		Group: template, Kind: core.RequestQuery, Level: core.Linearizable, Data: query,
	})
	if hasCode(err, scripting.UnknownQuery) { // its version of the language has no zone rules
		return "", nil
	} else if err != nil {
		return "", err
	}
	rules, err := govalue.Decode[zoneRules](reply.Result.Value)
	return rules.Update, err
}

// zoneRules is what a node reads of the answer to reserved.TimeZones.
type zoneRules struct {
	Update string `msgpack:"update"`
}
