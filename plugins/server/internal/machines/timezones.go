package machines

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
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
	rules, err := ts.zoneRulesOf(ctx, template)
	if hasCode(err, scripting.UnknownQuery) { // its version of the language has no zone rules
		return "", nil
	}
	update, _ := rules["update"].(string)
	return update, err
}

// zoneRulesOf answers the query reserved.TimeZones linearizably, with the update.
func (ts *templates) zoneRulesOf(ctx context.Context, id core.GroupID) (map[string]any, error) {
	query, _ := scripting.EncodeCall(reserved.TimeZones, true) // a boolean can be encoded
	reply, err := ts.send(ctx, core.Request{
		Group: id, Kind: core.RequestQuery, Level: core.Linearizable, Data: query,
	})
	if err != nil {
		return nil, err
	}
	decoded, err := value.ToAny(reply.Result.Value)
	rules, _ := decoded.(map[string]any)
	return rules, err
}
