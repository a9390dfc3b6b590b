package connect

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/core"
)

// The operations of package access that several commands need. A grant for some machines is not
// enough for the first two.
const (
	machineRights = "cluster:machines and cluster:status"
	moveRights    = "cluster:change and cluster:status"
	pushRights    = "cluster:script and cluster:status"
	upgradeRights = "cluster:script, cluster:source and cluster:status"
	callRights    = "cluster:script"
	timerRights   = "cluster:script, and cluster:state for --command"
)

// rightsOf lists the commands whose refusal can name an action that the user did not ask for,
// because they read something first, or share an operation with other commands. A key is the last
// two words of the command.
var rightsOf = map[string]string{
	"machine create": machineRights, "machine drop": machineRights, "machine restore": machineRights,
	"cluster drain": moveRights, "cluster rebalance": moveRights,

	"snapshot save": "cluster:backup, cluster:status and cluster:health",

	"script push": pushRights, "script check": pushRights,
	"script rollback": "cluster:script and cluster:source",
	"script upgrade":  upgradeRights,

	"calls list": callRights, "calls retry": callRights, "calls answer": callRights,
	"calls drop": callRights, "calls resume": callRights,

	"script eval": "cluster:state",

	"timers list": "cluster:state", "timers retry": timerRights, "timers drop": timerRights,
}

// commandOf returns the key of the running command in rightsOf: its last two words.
func commandOf(c *cli.Context) string {
	if c.Command != nil && c.Command.Name == "create" && c.IsSet("like") {
		return "" // it needs one right, which a refusal names
	}
	if all := c.Lineage(); len(all) > 1 && all[1].Command != nil {
		return all[1].Command.Name + " " + c.Command.Name
	}
	return ""
}

// withRights prefixes a refusal by access control with the rights that the command needs. It
// returns other errors unchanged.
func (o Options) withRights(err error) error {
	f, ok := errors.AsType[*core.Failure](err)
	needs, isListed := rightsOf[o.command]
	switch {
	case !ok || f.Code != core.CodeForbidden:
		return err
	case o.Pattern != "" && o.OnMachine == "":
		return &core.Failure{Code: f.Code, Message: "a pattern needs cluster:status on machine " +
			"default, to list the machines; " + f.Message}
	case !isListed:
		return err
	case o.Pattern != "" && needs == pushRights: // it first reads which script runs
		needs = upgradeRights
	}
	scope := "on machine " + cmp.Or(o.OnMachine, core.DefaultMachine)
	if needs == machineRights || needs == moveRights {
		scope = "for the whole cluster"
	}
	return &core.Failure{Code: f.Code,
		Message: fmt.Sprintf("%s needs %s %s; %s", o.command, needs, scope, f.Message)}
}
