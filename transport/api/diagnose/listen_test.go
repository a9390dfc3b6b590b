package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// runningBy returns nodes with discovery on the hosts h1 to h3, which listen on all addresses. Each
// has the address of a format, and the transports of a text such as "tcp:1,grpc:2".
func runningBy(address string, transports ...string) []Node {
	w := discovering(healthyNodes(), core.DiscoveryMember)
	for i := range w {
		s := w[i].Status
		s.Discovery.Addr = core.Addr(fmt.Sprintf(address, i+1))
		var names []string
		for one := range strings.SplitSeq(transports[i], ",") {
			name, port, _ := strings.Cut(one, ":")
			names = append(names, name)
			s.PeerPorts = append(s.PeerPorts, core.PeerPort{
				Transport: name, Addr: core.Addr("0.0.0.0:" + port), TLS: "required", Exposed: true,
			})
		}
		s.Transport = strings.Join(names, ",")
		for j := range s.Groups[0].Members {
			s.Groups[0].Members[j].Addr = core.Addr(fmt.Sprintf(address, j+1))
		}
	}
	return w
}

func TestAdvisedFlagsListenOnceForEachTransport(t *testing.T) {
	const bare, named, both = "h%d:1", "grpc://h%d:2", "tcp:1,grpc:2"
	for name, c := range map[string]struct {
		nodes  []Node
		change func(w []Node)
		want   string
	}{
		"too early": {nodes: runningBy(bare, "tcp:1", "tcp:1", "grpc:2"),
			want: "--transport tcp --listen tcp://0.0.0.0:1 --advertise h3"},
		"too late": {nodes: runningBy(named, "grpc:2", both, "tcp:1"),
			want: "--transport grpc --listen grpc://0.0.0.0:2 --advertise h3"},
		"in the other order": {nodes: runningBy(bare, "tcp:1", "tcp:1", "grpc:2,tcp:1"),
			want: "--transport tcp,grpc --listen tcp://0.0.0.0:1,grpc://0.0.0.0:2"},
		"without step 1": {runningBy(bare, both, both, "tcp:1"),
			func(w []Node) { groupOf(&w[0]).Members[0].Addr = "grpc://h1:2" },
			"--transport tcp,grpc --listen tcp://0.0.0.0:1,grpc://0.0.0.0:2"},
		"on the host of another member": {runningBy(bare, both, both, "tcp:1"),
			func(w []Node) { groupOf(&w[0]).Members[0].Addr = "grpc://h3:2" },
			"--transport tcp,grpc --listen tcp://0.0.0.0:1,grpc://0.0.0.0:PORT"},
		"with TLS for one transport": {runningBy(named, both, both, "tcp:1"),
			func(w []Node) { w[2].Status.Flags = map[string]string{"transport.tcp.tls.ca": "ca.pem"} },
			"--transport grpc --listen grpc://0.0.0.0:2 --advertise h3 --transport.tls.ca ca.pem"},
		"at another port": {runningBy(named, both, both, "tcp:1,grpc:5"),
			func(w []Node) {
				notHeard(w, 3)
				w[0].Status.Peers[1].Error, w[2].Status.Peers[0].HeardMS = "connection refused", 9000
			}, "--listen tcp://0.0.0.0:1,grpc://0.0.0.0:2"},
	} {
		if c.change != nil {
			c.change(c.nodes)
		}
		var got []string
		for _, f := range NewView(c.nodes).Findings() {
			for _, r := range f.Remedies {
				if s := r.Steps[0]; s.Act == actReconfigure && s.Nodes[0] == 3 {
					got = append(got, strings.Join(s.Flags, " "))
				}
			}
		}
		if got = slices.Compact(got); !slices.Equal(got, []string{c.want}) {
			t.Errorf("%s: got %q, want %s", name, got, c.want)
		}
	}
}

func TestOptionalTLSWithDiscoveryNeedsInsecure(t *testing.T) {
	v := NewView(runningBy("h%d:1", "tcp:1", "tcp:1", "tcp:1"))
	got := v.fitStep(reconfigure(3, "--transport.tls.mode optional")).Flags
	if !slices.Contains(got, "--insecure") {
		t.Errorf("got %q", got)
	}
}
