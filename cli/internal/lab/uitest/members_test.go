//go:build ui

package uitest

import (
	"fmt"
	"strings"
)

func members(c *cluster, b *browser) {
	b.view("members")
	b.look("members")
	next := 2
	if b.await(totals, `Leader node (\d)`) == "2" {
		next = 3
	}
	b.change(button("Make leader", next), fmt.Sprint("hands over to node ", next))
	b.await(totals, fmt.Sprint("Leader node ", next))
	b.change(button("Resync", 1), "Node 1 discards its state")

	const weaker = "Voters 3 2 Majority 2 2 Answering 3 2 May fail 1 0"
	eventually(b.t, func() error { return b.step(button("Demote", 1), weaker) })
	b.see("#force, #apply:disabled", "Force this change Apply")
	b.look("plan")
	b.press("#plan-close", "\r")
	if got := c.run("client", "cluster", "members"); strings.Contains(got, "learner") {
		b.t.Errorf("the plan has changed the members:\n%s", got)
	}
	b.change(button("Demote", 1), weaker)
	b.await(totals, "May fail 0 of 2")
	b.change(button("Promote", 1), "Nothing has changed yet")
	b.await(totals, "May fail 1 of 3")

	port := freePorts()
	id := port - 8100 // so its default port for clients is one of this test
	b.press("#add input", fmt.Sprintf("%d\t%s\t ", id, local(port+1)))
	b.change("#add button", fmt.Sprint(id, " (learner)"))
	moved := local(freePorts() + 1)
	b.press("#move input", fmt.Sprintf("%d\t%s", id, moved))
	b.change("#move button", "Nothing has changed yet")
	b.see("#member-rows", "learner "+moved)
	b.change(button("Remove", id), "never be used again")
	b.see("#member-rows b", "^Node 1 Node 2 Node 3$")
}

func button(action string, id int) string {
	return fmt.Sprintf(`[aria-label="%s: node %d"]`, action, id)
}

// change asks for a plan and applies it, by force if need be. It begins again if the cluster
// refuses, for example because the change before is not complete.
func (b *browser) change(button, plan string) {
	b.t.Helper()
	eventually(b.t, func() error {
		if err := b.step(button, plan); err != nil {
			return err
		}
		if b.see("#force", ".*") != "" {
			b.press("#force input", " ")
		}
		return b.step("#apply", "Done")
	})
	b.press("#plan-close", "\r")
}

// step presses a button, and waits for the answer in the dialog. If that is not the wanted one, it
// closes the dialog.
func (b *browser) step(button, want string) error {
	b.t.Helper()
	b.press(button, "\r")
	if got := b.see("#plan-body", "^.*[^…]$"); !strings.Contains(got, want) {
		b.press("#plan-close", "\r")
		return fmt.Errorf("%s: got %s, want %s", button, got, want)
	}
	return nil
}
