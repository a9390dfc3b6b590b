package machines

import (
	"context"
	"encoding/json"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
)

// The kinds of relay.Relay.Call. Requests and replies are in JSON.
const (
	callReport  = 1 // core.GroupID → seeds.Report
	callRecover = 2 // handedOver → directory.Recovery
	callFacts   = 3 // a scope, or nothing → nodeFacts
	callStats   = 4 // see replicas.Set.AnswerReport

	callCommands = 5 // nothing → see Config.Commands
	callIssuers  = 6 // nothing → Config.Issuers
)

// AskCommands returns the result of Config.Commands at a member.
func (o *Operations) AskCommands(ctx context.Context, to core.NodeID) ([]byte, error) {
	return o.relay.Call(ctx, to, callCommands, nil)
}

// AskReport implements replicas.Config.AskReport.
func (o *Operations) AskReport(ctx context.Context, to core.NodeID, data []byte) ([]byte, error) {
	return o.relay.Call(ctx, to, callStats, data)
}

// AnswerCall implements relay.Config.Answer.
func (o *Operations) AnswerCall(
	ctx context.Context, _ core.NodeID, kind uint8, data []byte,
) ([]byte, error) {
	var g core.GroupID
	var h handedOver
	switch {
	case kind == callStats:
		return o.replicas.AnswerReport(ctx, data)
	case kind == callReport && json.Unmarshal(data, &g) == nil:
		return directory.Encode(o.recoverer.report(g)), nil
	case kind == callCommands:
		return o.commands, nil
	case kind == callIssuers:
		return directory.Encode(o.issuers), nil
	case kind == callFacts:
		return o.inventory.answer(data)
	case kind != callRecover || json.Unmarshal(data, &h) != nil || h.Request.Plan ||
		h.Request.Verb != directory.Recover:
		return nil, answer.Refusal(directory.CodeInvalid, "node %d does not support calls of kind %d",
			o.id, kind)
	}
	return o.recoverer.takeOver(ctx, h)
}
