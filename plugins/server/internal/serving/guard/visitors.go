package guard

import (
	"time"

	"github.com/tidelock-raft/tidelock/core/access"
)

// The requests of routes count in the shares and accounts of their visitors and webhooks, whether
// access control is on or off. A visitor has the limits of an end user, and a webhook those of a
// stored user. Addresses are cheap, so all visitors together also have the limits of a stored user.

// maxVisitorDelay replaces maxDelay for a visitor, because a browser does not ask again.
const maxVisitorDelay = 2500 * time.Millisecond

// accountName returns the name under which a call counts in shares and accounts.
func (c *call) accountName() string {
	if c.sender != "" {
		return c.sender
	}
	return c.user
}

func isVisitor(account string) bool {
	_, is := access.NetworkOf(account)
	return is
}

// admitRoute counts the request of a route in its shares. The errors are those of takeTurn.
func (b *batch) admitRoute(c *call) error {
	c.user, c.claims = access.NodeUser, c.sender
	if err := b.share(c); err != nil {
		return err
	}
	if c.passed.isAdmitted {
		return nil
	}
	if err := b.takeTurn(c); err != nil || !isVisitor(c.sender) || !c.request.Kind.IsCommand() {
		return err
	}
	c.passed, c.ticket = c.ticket, ticket{}
	return b.takeTurnOf(c, access.Visitors)
}

// userBelow returns the user whose queues and query workers a request of a route has in the node.
func (c *call) userBelow() string {
	if isVisitor(c.sender) {
		return access.Visitors
	}
	return c.sender
}
