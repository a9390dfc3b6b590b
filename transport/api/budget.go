package api

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// CheckBudget returns a core.ErrBusy unless a client may hold n bytes.
func CheckBudget(b *core.Budget, n int) error {
	if b.Allows(n) {
		return nil
	}
	return exceeded(core.ErrBusy, b)
}

// CheckReply returns an error unless the budget has room for a reply. That of a query is refused
// with core.ErrBusy. Another request has been carried out and must not be repeated, so its reply is
// refused only if the budget is far exceeded, with ErrReplyTooLarge.
func CheckReply(b *core.Budget, kind core.RequestKind, r core.Reply) error {
	switch n := len(r.Result.Value); {
	case isReading(kind):
		return CheckBudget(b, n)
	case n > core.SmallBytes && b.IsFarExceeded():
		return exceeded(ErrReplyTooLarge, b)
	}
	return nil
}

func exceeded(err error, b *core.Budget) error {
	return fmt.Errorf("%w: the requests and unread replies of all clients hold more than %d bytes",
		err, b.Limit())
}
