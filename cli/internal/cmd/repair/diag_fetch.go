package repair

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/plugins/monitor"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// file is a file of the archive, or the reason why it is missing.
type file struct {
	name string
	data []byte
	err  error
}

// route says where a node serves a file, and how long it takes to make it.
type route struct {
	name, path string
	time       time.Duration
}

func (o DiagOptions) routes() []route {
	routes := []route{
		{"metrics.txt", "/metrics", 0},
		{"log.txt", "/v1/debug/log", 0},
		{"config.json", "/v1/debug/config", 0},
		{"goroutines.txt", "/v1/debug/pprof/goroutine?debug=1", 0},
		{"heap.pprof", "/v1/debug/pprof/heap", 0},
	}
	if o.Profile > 0 {
		path := fmt.Sprint("/v1/debug/pprof/profile?seconds=", o.Profile.Seconds())
		routes = append(routes, route{"cpu.pprof", path, o.Profile})
	}
	return routes
}

// fetchAll returns the files of the cluster and of each node, and the number of nodes that have
// given any. It is an error if none has.
func (o DiagOptions) fetchAll(ctx context.Context) (files []file, answered int, err error) {
	nodes, err := connect.AskMembers(ctx, o.Options)
	if err != nil {
		return nil, 0, err
	}
	fetched := make([][]file, len(nodes))
	var group sync.WaitGroup
	for i, n := range nodes {
		if n.Status != nil && n.Status.Flags != nil { // before findings quote them
			n.Status.Flags = monitor.Redact(n.Status.Flags)
		}
		group.Go(func() { fetched[i] = o.fetchNode(ctx, n) }) // ends within the timeouts
	}
	group.Wait()
	view := o.ViewOf(ctx, nodes)
	overview := connect.PlainOverview(ctx, o.Options, view)
	files = []file{inJSON("cluster.json", overview), inJSON("why.json", view.Report())}
	for i, own := range fetched {
		dir := nodeDirectory(nodes, i)
		if !slices.ContainsFunc(own, func(f file) bool { return f.err == nil }) {
			files = append(files, file{name: dir, err: own[0].err})
			continue
		}
		answered++
		for _, f := range own {
			files = append(files, file{dir + "/" + f.name, f.data, f.err})
		}
	}
	if answered == 0 {
		return nil, 0, diagnose.Reachable(nodes)
	}
	return files, answered, ctx.Err()
}

// nodeDirectory returns a name for node number i that no other has.
func nodeDirectory(nodes []diagnose.Node, i int) string {
	id := nodes[i].ID
	if id == 0 || slices.ContainsFunc(nodes[:i], func(n diagnose.Node) bool { return n.ID == id }) {
		return fmt.Sprint("endpoint", i+1)
	}
	return api.NodeName(id)
}

func inJSON(name string, v any) file {
	data, err := json.MarshalIndent(v, "", "  ")
	return file{name, append(data, '\n'), err}
}

// fetchNode returns the files of a node, its status first. It also asks a node that gave no status:
// one that hangs still shows its goroutines.
func (o DiagOptions) fetchNode(ctx context.Context, n diagnose.Node) []file {
	address := n.Endpoint
	for _, e := range o.HTTP {
		if e.ID == n.ID {
			address = e.Address
		}
	}
	routes := o.routes()
	if address == "" {
		routes = nil
	}
	files := make([]file, 1+len(routes))
	files[0] = inJSON("status.json", n.Status)
	if n.Err != nil {
		files[0].err = errors.New(n.Error)
	}
	var group sync.WaitGroup
	for i, r := range routes {
		group.Go(func() { // ends within the timeout
			ctx, cancel := context.WithTimeout(ctx, o.Timeout+r.time)
			defer cancel()
			data, err := connect.Get(ctx, o.Options, address, n.ID, r.path)
			files[1+i] = file{r.name, data, err}
		})
	}
	group.Wait()
	return files
}
