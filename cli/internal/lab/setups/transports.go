package setups

import "github.com/tidelock-raft/tidelock/cli/internal/lab/whole"

// transport lets the cluster begin with another transport than tcp.
func transport(part, name string) whole.Part {
	return whole.Part{
		Name: part, Odds: 12, Claims: []string{"the transport"},
		Prepare: func(w *whole.World) { w.Options.Transport = name },
	}
}
