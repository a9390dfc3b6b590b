package faults

import "github.com/tidelock-raft/tidelock/cli/internal/lab/whole"

// userCommands are about a user whom no load knows.
var userCommands = []string{
	"user password extra --no-password", "user quota extra --requests 10", "user remove extra",
	"role grant extra write", "role revoke extra read", "token create extra",
}

// users changes users and roles, with or without access control.
func (o *operator) users() whole.Part {
	change := func() bool {
		o.Tell("change a user")
		o.run("user add extra --role read --no-password")
		for range 2 {
			o.run(whole.Pick(o.World, userCommands...))
		}
		return true
	}
	disable := func() bool {
		if !o.Keeps(whole.OpenAccess) { // the loads count on their refusals
			return false
		}
		o.run("access disable")
		return true
	}
	return whole.Part{Name: "users", Odds: 25, Strikes: []whole.Strike{
		command("user add", 3, change), command("access disable", 1, disable),
	}}
}
