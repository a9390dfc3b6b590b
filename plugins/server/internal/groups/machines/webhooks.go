package machines

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
)

// checkWebhooks refuses the script of a machine if a member that answers lacks one of its webhooks.
// Members without a replica count, too: the node that receives a delivery checks it. Cluster why
// reports the others once they answer.
func (sc *scriptChecker) checkWebhooks(
	ctx context.Context, machine string, webhooks []string,
) error {
	if len(webhooks) == 0 || sc.unsignedRoutes {
		return nil
	}
	offers := sc.inventory.facts(ctx).Offers
	offers[sc.id] = placement.Offer{Webhooks: sc.webhooks}
	for _, id := range slices.Sorted(maps.Keys(offers)) {
		for _, name := range webhooks {
			if machines, ok := offers[id].Webhooks[name]; !ok || !machines.Has(machine) {
				return answer.Refusal(scripting.Refused, "the script receives the webhook %s, and the "+
					"configuration of node %d has no [webhook.%[1]s] for this machine", name, id)
			}
		}
	}
	return nil
}

// checkWebhooksAfter is checkWebhooks for the script that a command loads. A command that the
// machine will refuse passes, so one that is repeated after a crash gets its first result.
func (sc *scriptChecker) checkWebhooksAfter(
	ctx context.Context, r core.Request, command []byte,
) error {
	query, from := scripting.TrialOfWebhooks(command)
	if query == nil {
		return nil
	}
	data, err := sc.queryFor(ctx, r, query)
	if _, isRefused := errors.AsType[*core.Failure](err); isRefused {
		return nil
	} else if err != nil {
		return err
	}
	t, err := govalue.Decode[trial](data)
	if err != nil || from != [sha256.Size]byte{} && t.Replaces != hex.EncodeToString(from[:]) {
		return err
	}
	machine := core.DefaultMachine
	if g := sc.cluster.Directory().Group(r.Group); g != nil {
		machine = g.Name
	}
	return sc.checkWebhooks(ctx, machine, strings.Fields(t.Webhooks))
}

// trial is what a node reads of the answer to scripting.TrialOfWebhooks.
type trial struct {
	Replaces string `msgpack:"replaces"` // the hash of the running script
	Webhooks string `msgpack:"webhooks"` // their names, separated by spaces
}
