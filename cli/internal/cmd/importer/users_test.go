package importer

import (
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// addAdmin adds a user, and returns the flag with the user's token.
func (c *cluster) addAdmin(name string, flags ...string) string {
	c.t.Helper()
	c.run(exit.OK, append([]string{"user", "add", name, "--role=admin", "--no-password"}, flags...)...)
	token := c.run(exit.OK, append([]string{"token", "create", name}, flags...)...)
	return "--token-file=" + write(c.t, "token", token)
}

func TestResumeRepeatsNoBatchUnderAnotherOwnerOfItsKey(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/shop.lua")
	root, ann := c.addAdmin("root"), c.addAdmin("ann")
	c.run(exit.OK, "access", "enable", root)
	// interrupt imports four rows as a user, and loses the answer to the first two.
	interrupt := func(name, user string) []string {
		words := []string{"import", ones(t, name, 4), "--command=count", "--batch=2"}
		c.loseAnswer(1, true)
		c.run(exit.Unavailable, append(words, user)...)
		return append(words, "--resume")
	}
	finish := func(name, want string, words []string) {
		t.Helper()
		c.fails(exit.Usage, want, words...)
		c.fails(exit.OK, "OK rows=4", append(words, "--unknown=skip")...)
		c.fails(exit.OK, `{"key":"`+name+`","value":4}`, "export", "counts", root)
	}

	words := interrupt("toggled", ann)
	c.run(exit.OK, "access", "disable", root)
	c.run(exit.OK, "access", "enable", root)
	finish("toggled", "lines 2 to 3 were sent before", append(words, ann))

	words = interrupt("replaced", ann)
	c.run(exit.OK, "user", "remove", "ann", root)
	ann = c.addAdmin("ann", root)
	finish("replaced", "lines 2 to 3 were sent before", append(words, ann))

	words = interrupt("continued", ann) // root continues, and then owns the key of the last batch
	c.loseAnswer(1, true)
	c.run(exit.Unavailable, append(words, root, "--unknown=skip")...)
	finish("continued", `by the user "root"`, append(words, ann))
}
