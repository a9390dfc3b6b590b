package server

import (
	"log/slog"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/plugins/internal/outbox"
)

// Service describes an outside service that the script may call; see docs/scripts/services.md. Only
// URL is required. Its other fields are Method, Encoding, HeadersFile, SecretFile, CAFile, Timeout,
// KeepsKeys, Allow, Headers, Machines, Parallel, Final and Dial.
type Service = outbox.Config

// openServices checks the services and reads their files.
func (c Config) openServices() (map[string]*outbox.Service, error) {
	all := map[string]*outbox.Service{}
	for _, name := range slices.Sorted(maps.Keys(c.Services)) {
		s, err := outbox.NewService(c.Services[name])
		if err != nil {
			return nil, mismatch("Services", "service %s: %w", name, err)
		}
		all[name] = s
	}
	return all, nil
}

// warnOfHeaders warns of the services whose file of headers has none.
func warnOfHeaders(log *slog.Logger, services map[string]*outbox.Service) {
	for _, name := range slices.Sorted(maps.Keys(services)) {
		services[name].WarnOfHeaders(log, name)
	}
}
