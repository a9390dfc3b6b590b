package connect

import (
	"context"
	"strings"
	"sync"
	"time"
)

// lookupTime bounds AwaitLookup. Package net waits 5 s for each name server that is down, and again
// for each search domain.
const lookupTime = 30 * time.Second

// AwaitLookup looks up the hosts of endpoints, and returns when one of them has an address, or all
// lookups have failed. A time limit that begins afterwards is left for connecting, which reports
// the errors.
func AwaitLookup(ctx context.Context, env Env, endpoints ...string) {
	if env.Resolve == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	var resolving sync.WaitGroup
	for _, endpoint := range endpoints {
		resolving.Go(func() { // ends with ctx; the lookup itself goes on
			if _, err := env.Resolve(ctx, endpoint); err == nil {
				cancel()
			}
		})
	}
	resolving.Wait()
}

// AddressesOf returns an endpoint for each address of a name. The name of one host stays as it is.
// So does a name that does not resolve, and the connection to it reports the error.
func AddressesOf(ctx context.Context, o Options, e Endpoint) []string {
	if o.Resolve != nil && e.Address != o.Target {
		ctx, cancel := Within(ctx, o.Timeout)
		defer cancel()
		if all, err := o.Resolve(ctx, e.Address); err == nil && !isOneHost(all) {
			return all
		}
	}
	return []string{e.Address}
}

// isOneHost reports whether the endpoints of a name have at most one address in each version of IP.
func isOneHost(endpoints []string) bool {
	isIPv6 := func(i int) bool { return strings.HasPrefix(endpoints[i], "[") }
	return len(endpoints) < 2 || len(endpoints) == 2 && isIPv6(0) != isIPv6(1)
}
