package sim

import "bytes"

// resultsChecker checks that the answer to a command is the result of that command at the index in
// the reply. It finds replies to the wrong caller and results of other entries.
type resultsChecker struct {
	Bystander
	applied *appliedChecker
}

func newResultsChecker(a *appliedChecker) Observer { return &resultsChecker{applied: a} }

// Ended implements Observer.
func (c *resultsChecker) Ended(op *Operation) {
	if op.Query || op.Open || op.Fate != Acked {
		return
	}
	w, a := c.applied.s.w, c.applied.at(op.Reply.Index)
	for i := op.Reply.Index; (op.tries > 0 || op.Key != "") && i > 0 && !answers(a, op); i-- {
		a = c.applied.at(i) // a session or a key has answered with the result of the first attempt
	}
	switch {
	case a == nil:
		w.Fail("results", "%s %v is answered with index %d, where nothing was applied",
			op.Name, op.Args, op.Reply.Index)
	case !isCommandOf(a, op):
		w.Fail("results", "%s %v is answered with index %d, where %x was applied",
			op.Name, op.Args, op.Reply.Index, a.entry.Data)
	case !sameResult(&a.result, &op.Reply.Result):
		w.Fail("results", "%s %v returned %x %v at index %d, but its client got %x %v", op.Name, op.Args,
			a.result.Value, a.result.Failure, op.Reply.Index, op.Reply.Result.Value,
			op.Reply.Result.Failure)
	case op.Key != "" && a.entry.Index < op.Reply.Index:
		w.countFeature(featureRemembered)
	case op.Key != "":
		w.countFeature(featureKeyed)
	case op.User != "":
		w.countFeature(featureUser)
	}
}

// answers reports whether the client has received the result of a.
func answers(a *appliedEntry, op *Operation) bool {
	return isCommandOf(a, op) && sameResult(&a.result, &op.Reply.Result)
}

// isCommandOf reports whether a is the command of the operation, with its user.
func isCommandOf(a *appliedEntry, op *Operation) bool {
	return a != nil && bytes.Equal(a.entry.Data, op.Data) && a.user == op.User &&
		a.claims == op.Claims
}
