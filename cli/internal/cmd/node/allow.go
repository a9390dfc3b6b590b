package node

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// placeholder matches a segment as the manuals of APIs write a variable: {id}, <id> or :id.
var placeholder = quote.Pattern(`\{.*\}|<.*>|^:.`)

// warnOfIdleRules warns of the rules in allow that are valid, and match no request that the service
// would understand. The server refuses malformed ones.
func warnOfIdleRules(c server.Config) {
	for _, name := range slices.Sorted(maps.Keys(c.Services)) {
		for _, rule := range c.Services[name].Allow {
			if reason := whyIdle(rule, c.Services[name].URL); reason != "" {
				c.Log.Warn("a rule of allow matches no real path of the service: "+reason, "service", name,
					"rule", rule)
			}
		}
	}
}

// whyIdle returns the mistake in a rule for the service at an address, or an empty string.
func whyIdle(rule, address string) string {
	words := strings.Fields(rule)
	u, err := url.Parse(address)
	if len(words) != 2 || err != nil {
		return ""
	}
	path, base := strings.Trim(words[1], "/")+"/", strings.Trim(u.Path, "/")+"/"
	switch {
	case slices.ContainsFunc(strings.Split(path, "/"), placeholder().MatchString):
		return "write * for a segment that varies"
	case base != "/" && strings.HasPrefix(path, base), strings.HasPrefix(path, u.Host+"/"):
		return "its path repeats a part of url, which the node puts before it"
	}
	return ""
}
