package client

import (
	"context"
	"slices"

	"github.com/tidelock-raft/tidelock/transport/internal/lookup"
)

// Addresses returns an endpoint for each address of an endpoint's host, sorted. Each has the form
// host@ip:port: a client connects to the IP address, and verifies the certificate for the host. The
// result is the endpoint itself if its host is an IP address, localhost, or a name with one
// address. Of the Config, only Resolve is used.
func (c Config) Addresses(ctx context.Context, endpoint string) ([]string, error) {
	host, isName := lookup.HostOf(endpoint)
	if !isName {
		return []string{endpoint}, nil
	}
	resolver := lookup.New(c.Resolve)
	defer resolver.Close()
	ips, err := resolver.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	return slices.Sorted(slices.Values(lookup.Endpoints(endpoint, ips))), nil
}

// SplitEndpoint returns the host:port and the ip:port of an endpoint host@ip:port. For any other
// endpoint, both are the endpoint itself.
func SplitEndpoint(endpoint string) (name, address string) { return lookup.Split(endpoint) }
