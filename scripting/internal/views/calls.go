package views

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// maxCallsBytes bounds a page of calls; the last call may exceed it.
const maxCallsBytes = 512 << 10

// Calls answers @calls with an array: whether there are more, and the key and the row of
// each call.
func (v *View) Calls(a *requests.Arguments) core.Result {
	kind, service, after := a.Text(1), a.Text(state.MaxName), a.Text(requests.MaxCallID)
	limit, at := min(int(a.Whole()), maxListed), slices.Index(v.v.Names(), script.OutboxName)
	var rows []state.Pair
	for a.Left() > 0 {
		if key, ok := script.CallKey(kind, a.Text(requests.MaxCallID)); ok && at >= 0 {
			if val, ok := v.v.Get(at, key); ok {
				rows = append(rows, state.Pair{Key: string(key), Val: val})
			}
		}
	}
	from, isID := script.CallKey(kind, after)
	isKind := kind == script.PendingCalls || kind == script.HeldCalls
	switch failure := a.End(); {
	case failure != nil:
		return core.Result{Failure: failure}
	case !isKind, after != "" && !isID:
		return script.Failed(script.BadArguments,
			requests.CallsQuery+": not a kind of calls, or not an id")
	}
	if service != "" && len(rows) == 0 && !v.knowsService(service, at) {
		return script.Failed(requests.NoCall,
			fmt.Sprintf("the script has no service %q, and no call names it", service))
	}
	prefix := script.CallsKey(kind, service)
	lo, most := prefix, len(rows)+limit
	if after != "" {
		lo = max(lo, string(from)+"\x00")
	}
	if at >= 0 {
		rows = v.v.Page(rows, at, lo, prefix+state.BehindRank, limit+1)
	}
	var page []byte
	n := 0
	for ; n < min(most, len(rows)) && len(page) < maxCallsBytes; n++ {
		page = value.AppendString(value.AppendString(page, rows[n].Key), rows[n].Val)
	}
	head := value.AppendBool(value.AppendArray(nil, 1+2*n), n < len(rows))
	return core.Result{Value: append(head, page...)}
}

// knowsService reports whether the script declares a service, or the outbox has calls to it. at is
// the number of the outbox, or -1.
func (v *View) knowsService(name string, at int) bool {
	if at < 0 {
		return false
	}
	return script.Outbox{View: v.v, At: at}.Load(name).Bytes > 0 ||
		slices.Contains(v.installed.Services, name)
}
