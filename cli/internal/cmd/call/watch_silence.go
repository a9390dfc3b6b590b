package call

import (
	"context"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// The functions of this file say why a watch may print nothing. It goes on all the same: the log
// grows, and a script that emits may be pushed.

// warnOfFlags warns of a start beyond the last entry, and of a name that looks like a pattern.
func (o WatchOptions) warnOfFlags(last core.Index) {
	if o.From.Index > last+1 && o.From.History == 0 {
		quote.Fprintf(o.Err, "watch: --from is %d, but the log ends at entry %d\n", o.From.Index, last)
	}
	if name, _ := o.Topic.(string); strings.HasSuffix(name, "*") {
		quote.Fprintf(o.Err, "watch: the * in %q is not a wildcard; --keys takes a prefix, and "+
			"without a topic all events are printed\n", name)
	}
}

// warnIfMute says what to type instead if events are watched, and the script emits none. The
// topics that begin with @ are those of the machine itself.
func (o WatchOptions) warnIfMute(ctx context.Context, c connect.Client) {
	prefix, _ := o.Topic.(string)
	if o.Query != reserved.Events || strings.HasPrefix(prefix, "@") || !o.isMute(ctx, c) {
		return
	}
	quote.Fprintf(o.Err, "watch: this machine emits no events; to follow changes of keys, use: "+
		"watch --keys %s\n", quote.Shell(prefix))
}

var emitWord = quote.Pattern(`\bemit\b`)

// isMute reports whether the script never names emit. For a user who may not read the source, it
// reports whether it is the key-value machine.
func (o WatchOptions) isMute(ctx context.Context, c connect.Client) bool {
	ask := func(query []byte) (client.Reply, error) {
		return c.Do(ctx, client.Request{
			Kind: core.RequestQuery, Level: core.Stale, Data: query, Target: o.Target,
		})
	}
	query, _ := scripting.EncodeScript() // it has no arguments that could be invalid
	reply, err := ask(query)
	if !core.IsDenied(err) {
		running, err := govalue.Decode[struct {
			Source string `msgpack:"source"`
		}](reply.Value)
		return err == nil && running.Source != "" && !emitWord().MatchString(running.Source)
	}
	reply, _ = ask(api.DescribeQuery()) // without an answer, nothing is known
	d, err := api.DecodeDescription(reply.Value)
	return err == nil && d.Name == "kv"
}
