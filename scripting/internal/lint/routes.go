package lint

import (
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// checkRoutes applies the rules about routes.
func (c *checker) checkRoutes() {
	firstOf := map[string]string{} // the first pattern of each webhook
	for _, r := range c.Description.Routes {
		warn := func(name, message string) {
			c.warnings = append(c.warnings, bundle.Warn(name, c.treeOf(r.File).file, r.Line, message))
		}
		if r.Webhook == "" {
			continue
		}
		if strings.Contains(r.Pattern, "{") {
			warn("shared-ids", "all paths of "+r.Pattern+" share their delivery ids, so a delivery is "+
				"skipped if another path has had its id, and the path is not signed; use a fixed path")
		}
		if first := firstOf[r.Webhook]; first != "" {
			warn("shared-webhook", r.Pattern+" and "+first+" have one webhook, so a delivery can be "+
				"applied at both; give each route its own webhook")
		} else {
			firstOf[r.Webhook] = r.Pattern
		}
	}
	for _, f := range findAll(c, script.Route, c.Routes.ByPattern) {
		c.checkWaits(f, "a route")
		c.checkDraws(f)
	}
}
