package pending

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// maxCallIDs is the number of calls that a command line may name.
const maxCallIDs = 10_000

// callSelection is the calls with some ids, or those to a service, or all.
type callSelection struct {
	ids     []string
	service string

	onlyHeld, onlyPending bool // unless there are ids
}

// operate runs a command for each call, and reports the errors. It goes on after a call that is
// refused, and stops at any other error.
func (c callSelection) operate(
	ctx context.Context, o connect.Options, encode func(id string) []byte,
) error {
	switch {
	case (len(c.ids) == 0) == (c.service == ""):
		return exit.Usagef("give either the ids of requests or --service NAME")
	case len(c.ids) == 1:
		return operate(ctx, o, encode(c.ids[0]))
	}
	var refused error // the first refusal, which was reported
	err := o.With(func(s *connect.Session) error {
		ids, err := c.resolve(ctx, s)
		if err == nil && len(ids) == 0 {
			quote.Fprintf(o.Err, "the service %s has no such requests\n", c.service)
		}
		for _, id := range ids {
			err := callsCommand(ctx, o, s, encode(id), id)
			switch f, ok := errors.AsType[*core.Failure](err); {
			case err == nil, ok && f.Code == scripting.NoCall && c.service != "": // it has ended since
			case !ok || core.IsDenied(err):
				return fmt.Errorf("request %s: %w", id, err)
			default:
				err = o.Report(&core.Failure{Code: f.Code, Message: id + ": " + f.Message}, 0)
				if refused == nil {
					refused = err
				}
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return refused
}

// resolve returns the ids. It lists all before any call is changed, so that one which is held again
// is not retried twice.
func (c callSelection) resolve(ctx context.Context, s *connect.Session) (ids []string, _ error) {
	if c.service == "" {
		return c.ids, nil
	}
	err := c.eachPage(ctx, s, func(calls []scripting.OutsideCall) error {
		for i := range calls {
			ids = append(ids, calls[i].ID)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return ids, nil
}
