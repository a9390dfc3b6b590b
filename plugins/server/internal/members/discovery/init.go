package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/roster"
)

// patience is how long Init waits for nodes that are just starting, before it refuses.
const patience = 5 * time.Second

// errSlowLookup is in the error for a node that waits for a name server.
var errSlowLookup = errors.New("check its name servers")

// limitAfter returns how long nodes are awaited, after an error within a limit. A resolver asks
// again only after 5 s, so patience does not outlast one lost packet.
func limitAfter(err error, limit time.Duration) time.Duration {
	if errors.Is(err, errSlowLookup) {
		return max(limit, lookupTime+patience)
	}
	return limit
}

// Errors of Init. The texts of the returned errors say more.
var (
	// ErrHasData is returned if a node has or had an id. Nothing was changed.
	ErrHasData = errors.New("a cluster exists already")
	// ErrNotReady is returned if too few nodes wait, or an address does not answer. Nothing was
	// changed.
	ErrNotReady = errors.New("no cluster was formed")
)

// InitConfig says where Init finds the nodes.
type InitConfig struct {
	Network Network
	Names   []string // each as host:port; empty: those of the node at Local
	Local   string   // the discovery port of a node on this host
	Cluster string   // used with Names

	// NewToken makes and saves the token of the admin, and returns its hash. nil: there is none.
	NewToken func() ([]byte, error)
}

// Init makes the waiting node with the lowest address the founder of a new cluster, and returns the
// members once they serve clients. It never tries a second founder. Errors: ErrHasData,
// ErrNotReady; after any other, the cluster may still form.
func Init(ctx context.Context, c InitConfig) ([]core.DiscoveredNode, error) {
	client := newClient(c.Network)
	defer client.close()
	from, waiting, founder, err := awaitFounder(ctx, client, c)
	if err != nil {
		return nil, err
	}
	admin, err := c.prepareAdmin(waiting, founder)
	if err != nil {
		return nil, err
	}
	var founded description
	err = client.post(ctx, founder.via, pathFound, foundRequest{founder.Process}, &founded)
	if errors.Is(err, ErrHasData) || errors.Is(err, ErrNotReady) {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("the node at %s may have founded the cluster; tidelock cluster why "+
			"says whether it has: %w", founder.Address, err)
	}
	if err := admin.add(ctx, client); err != nil {
		return nil, err
	}
	from.members = []Peer{{founded.Node, founded.Addr}}
	return awaitFormed(ctx, client, from, founder)
}

// awaitFounder surveys the nodes until they are ready, or limitAfter has passed.
func awaitFounder(
	ctx context.Context, client *client, c InitConfig,
) (from search, s *survey, founder *node, err error) {
	for began, limit := time.Now(), patience; ; {
		if from, err = c.search(ctx, client); err == nil {
			s = client.survey(ctx, from)
			founder, err = chooseFounder(s, from.cluster)
		}
		limit = limitAfter(err, limit)
		if !errors.Is(err, ErrNotReady) || time.Since(began) >= limit ||
			sleep.For(ctx, waitPeriod) != nil {
			return from, s, founder, err
		}
	}
}

// search returns where the survey of Init begins.
func (c InitConfig) search(ctx context.Context, client *client) (search, error) {
	from := search{names: c.Names, cluster: c.Cluster}
	if len(c.Names) == 0 {
		local, err := client.describe(ctx, c.Local, describeRequest{})
		if err == nil && len(local.Names) == 0 {
			err = errNoDiscovery
		}
		if err != nil {
			return from, fmt.Errorf("%w: no node answers on this host, at %s (%w); run init where a node "+
				"waits, with its configuration, or name the nodes with --discover", ErrNotReady, c.Local, err)
		}
		from.names, from.cluster = local.Names, local.Cluster
	}
	_, from.port, _ = net.SplitHostPort(from.names[0])
	client.awaitNames(ctx, from.names)
	return from, nil
}

// chooseFounder returns the node that is to found an empty cluster.
func chooseFounder(s *survey, cluster string) (*node, error) {
	founder, err := checkWaiting(s, cluster)
	if n := s.restoring(); n != nil && err == nil {
		return nil, fmt.Errorf("%w: tidelock restore runs on the host of the node at %s, and takes the "+
			"place of init", ErrNotReady, n.Address)
	}
	return founder, err
}

// restoring returns the first node on whose host a restore runs, or nil.
func (s *survey) restoring() *node {
	if at := slices.IndexFunc(s.nodes, func(n *node) bool { return n.IsRestoring }); at >= 0 {
		return s.nodes[at]
	}
	return nil
}

// checkWaiting returns the first node that may vote, if the nodes can form a cluster. Each node has
// asked the addresses that its own DNS gives, so what the nodes have seen counts too.
func checkWaiting(s *survey, cluster string) (*node, error) {
	if err := checkNoData(s); err != nil {
		return nil, err
	}
	if len(s.failures) > 0 {
		return nil, silence("", s.failures[0])
	}
	var candidates []*node
	for _, n := range s.nodes {
		if n.Cluster != cluster {
			return nil, fmt.Errorf("%w: the node at %s is of cluster %q, not %q", ErrNotReady, n.via,
				n.Cluster, cluster)
		}
		if n.Unlisted != "" {
			return nil, fmt.Errorf("%w: the node at %s waits: %s", ErrNotReady, n.via, clip(n.Unlisted))
		}
		if n.IsChanging {
			return nil, pathChanged(n.Address)
		}
		if err := checkSameView(s, n); err != nil {
			return nil, err
		}
		if !n.Learner {
			candidates = append(candidates, n)
		}
	}
	if len(candidates) < roster.MinVoters {
		return nil, fmt.Errorf("%w: it takes %d waiting nodes without --learner, but got %d%s",
			ErrNotReady, roster.MinVoters, len(candidates), listAddresses(candidates))
	}
	return candidates[0], nil
}

// checkNoData returns an ErrHasData if a node of a survey has data, or has seen one that has.
func checkNoData(s *survey) error {
	for _, n := range s.nodes {
		if n.HasRestore {
			return fmt.Errorf("%w: tidelock restore has founded it on the host of the node at %s. Only "+
				"there does that command print OK, or continue if it was interrupted", ErrHasData, n.Address)
		}
	}
	for _, n := range s.nodes {
		holders := slices.DeleteFunc(slices.Clone(n.Seen), func(seen core.DiscoveredNode) bool {
			return seen.Error != "" || seen.State == core.DiscoveryWaiting
		})
		if n.hasNewData() {
			return fmt.Errorf("%w: data has appeared in %s of the node at %s, which starts from it once "+
				"it is complete", ErrHasData, n.Dir, n.Address)
		}
		if n.HasData {
			holders = []core.DiscoveredNode{n.DiscoveredNode}
		}
		if len(holders) > 0 {
			return fmt.Errorf("%w: the node at %s has data in %s. Empty nodes join their cluster by "+
				"themselves; if they do not, tidelock cluster why says why", ErrHasData,
				holders[0].Address, holders[0].Dir)
		}
	}
	return nil
}

// checkSameView returns an ErrNotReady unless a waiting node reaches just the nodes of a survey.
// With different views, two calls of Init could choose different founders.
func checkSameView(s *survey, n *node) error {
	for _, seen := range n.Seen {
		if seen.Error != "" {
			return silence(" the node at "+n.Address, seen)
		}
		if !slices.ContainsFunc(s.nodes, func(o *node) bool { return o.Address == seen.Address }) {
			return fmt.Errorf("%w: the node at %s finds a node at %s, but this host does not; give all "+
				"the same --discover", ErrNotReady, n.Address, seen.Address)
		}
	}
	for _, other := range s.nodes {
		isOther := func(seen core.DiscoveredNode) bool { return seen.Address == other.Address }
		if other != n && !slices.ContainsFunc(n.Seen, isOther) {
			return fmt.Errorf("%w: the node at %s does not find the node at %s; give all the same "+
				"--discover", ErrNotReady, n.Address, other.Address)
		}
	}
	return nil
}

// pathChanged returns the error for a node whose data path has changed.
func pathChanged(address string) error {
	return fmt.Errorf("%w: the data path of the node at %s has just changed; tidelock cluster why "+
		"says whether data has appeared there", ErrNotReady, address)
}

// silence returns the error for an address that does not answer.
func silence(asker string, failure core.DiscoveredNode) error {
	if failure.LookupPending {
		return fmt.Errorf("%w: %s does not answer%s (%s); %w", ErrNotReady, failure.Address, asker,
			failure.Error, errSlowLookup)
	}
	if failure.TLSFailed {
		return fmt.Errorf("%w: %s does not answer%s (%s). Give all nodes, and this command, the same "+
			"shared certificate and CA", ErrNotReady, failure.Address, asker, failure.Error)
	}
	return fmt.Errorf("%w: %s does not answer%s (%s). A node there may have data, so start it, or "+
		"take it out of --discover. If a running node advertises that address, correct its --advertise",
		ErrNotReady, failure.Address, asker, failure.Error)
}

func listAddresses(nodes []*node) string {
	var list []string
	for _, n := range nodes {
		list = append(list, n.Address)
	}
	if len(list) == 0 {
		return ""
	}
	return ": " + english.WordSeries(list, "and")
}

// awaitFormed returns the members of the founder's cluster once none of them is forming.
func awaitFormed(
	ctx context.Context, client *client, from search, founder *node,
) ([]core.DiscoveredNode, error) {
	var history core.HistoryID
	for {
		s := client.survey(ctx, from)
		for _, n := range s.nodes {
			if n.Address == founder.Address && !n.isWaiting() {
				history = cmp.Or(history, n.History)
			}
		}
		members := s.membersOf(from.cluster, history)
		isForming := func(n core.DiscoveredNode) bool { return n.State == core.DiscoveryForming }
		if len(members) >= roster.MinVoters && !slices.ContainsFunc(members, isForming) {
			return members, nil
		}
		if sleep.For(ctx, waitPeriod/2) != nil {
			return nil, fmt.Errorf("the node at %s has founded the cluster, but it has no %d voters yet. "+
				"Do not run init again; tidelock cluster why says what it waits for: %w",
				founder.Address, roster.MinVoters, ctx.Err())
		}
	}
}

// membersOf returns the nodes of a history, by id.
func (s *survey) membersOf(cluster string, history core.HistoryID) (list []core.DiscoveredNode) {
	for _, n := range s.nodes {
		if n.isOf(cluster, history) {
			list = append(list, n.DiscoveredNode)
		}
	}
	slices.SortFunc(list, func(a, b core.DiscoveredNode) int { return cmp.Compare(a.Node, b.Node) })
	return list
}

// answerFound makes this node the founder, if its own survey chooses it too.
func (a *Agent) answerFound(
	ctx context.Context, from string, q foundRequest,
) (*description, error) {
	founder, err := chooseFounder(a.survey(ctx), a.config.Cluster)
	if err == nil && (q.Process != a.process || founder.Process != a.process) {
		err = fmt.Errorf("%w: the waiting nodes have changed; run init again", ErrNotReady)
	}
	if err == nil && a.config.BadScript != nil {
		err = fmt.Errorf("%w: the node at %s cannot install its script; mend it, and restart the "+
			"node: %v", ErrNotReady, a.config.Address, a.config.BadScript)
	}
	if err == nil {
		err = a.found()
	}
	if err != nil {
		return nil, err
	}
	a.config.Log.Info("node has founded a cluster, which serves once it has three voters", "by", from)
	return a.describe(), nil
}

// found stores the identity of a founder, and ends Join.
func (a *Agent) found() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.holdings.hasData() {
		return fmt.Errorf("%w: the node at %s has just founded or joined it", ErrHasData,
			a.config.Address)
	}
	_, err := a.claim(func() (*directory, error) {
		d, err := a.newDirectory(cmp.Or(a.config.ID, 1))
		d.Forming = true
		return d, err
	})
	if errors.Is(err, errPathChanged) {
		return pathChanged(a.config.Address)
	}
	if err != nil {
		return err
	}
	a.founded <- struct{}{}
	return nil
}
