package replicas

import (
	"context"
	"log/slog"

	"github.com/tidelock-raft/tidelock/core"
)

// GroupLog returns the log for the parts that know groups only by their IDs.
func (s *Set) GroupLog() *slog.Logger {
	return slog.New(machineNamer{s.config.Log.Handler(), &s.others})
}

// machineNamer adds the attribute machine to records that name the group of a replica.
type machineNamer struct {
	slog.Handler
	replicas *table
}

// Handle implements slog.Handler.
func (h machineNamer) Handle(ctx context.Context, record slog.Record) error {
	var about *Replica
	isNamed := false
	for a := range record.Attrs {
		if g, ok := a.Value.Any().(core.GroupID); ok && a.Key == "group" {
			about = h.replicas.get(g)
		}
		isNamed = isNamed || a.Key == "machine"
	}
	if about != nil && !isNamed {
		record = record.Clone()
		record.AddAttrs(slog.String("machine", about.name))
	}
	return h.Handler.Handle(ctx, record)
}

// WithAttrs implements slog.Handler.
func (h machineNamer) WithAttrs(attributes []slog.Attr) slog.Handler {
	return machineNamer{h.Handler.WithAttrs(attributes), h.replicas}
}

// WithGroup implements slog.Handler.
func (h machineNamer) WithGroup(name string) slog.Handler {
	return machineNamer{h.Handler.WithGroup(name), h.replicas}
}
