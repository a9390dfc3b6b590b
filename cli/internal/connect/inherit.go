package connect

import (
	"cmp"
	"encoding/json"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

const configVariable = "RAFT_CONFIG"

// origin is the context that has supplied defaults.
type origin struct {
	Name       string `json:"context,omitempty"`
	HasSecrets bool   `json:"has_secrets,omitempty"` // they are read from the file of contexts
}

// inherited is the connection that lock passes to its command, as JSON in program.LockConnection.
// It has no secrets. The variables of the flags would not do: they override a context, so a command
// that names another cluster would send it the credentials for this one.
type inherited struct {
	Context
	origin
	Chosen string `json:"chosen,omitempty"` // the value of RAFT_CONTEXT that stands for it
	Config string `json:"config,omitempty"` // the value of RAFT_CONFIG that lock had

	MachineFrom machineSource `json:"machine_from,omitempty"`
}

// machineSource says what has chosen the machine. The command of lock gets the machine in
// machineVariable in every case, and that variable must not override more than its source did.
type machineSource string

const (
	fromContext  machineSource = ""
	fromFlag     machineSource = "flag"
	fromVariable machineSource = "variable"
)

// machineSourceOf returns the source of a command's machine. in is nil outside of lock.
func machineSourceOf(c *cli.Context, in *inherited) machineSource {
	switch name := os.Getenv(machineVariable); {
	case program.Said(c, args.OnMachine):
		return fromFlag
	case name == "":
		return fromContext
	case in != nil && name == cmp.Or(in.Machine, core.DefaultMachine):
		return in.MachineFrom
	}
	return fromVariable
}

// replaceMachine selects the machine of a context other than that of lock. A machine that lock got
// by its flag stays if the context names none.
func (o *Options) replaceMachine(c *cli.Context, to Context) error {
	if !hasMachineFlag(c) || program.Said(c, args.OnMachine) || !isGiven(c, args.OnMachine) ||
		o.machineFrom == fromVariable || o.machineFrom == fromFlag && to.Machine == "" {
		return nil
	}
	o.machineFrom = fromContext
	return c.Set(args.OnMachine, cmp.Or(to.Machine, core.DefaultMachine))
}

// readInherited returns nil if this process does not run under lock.
func readInherited() (in *inherited, err error) {
	if text := os.Getenv(program.LockConnection); text != "" {
		if err := json.Unmarshal([]byte(text), &in); err != nil {
			return nil, exit.Usagef("%s: %w", program.LockConnection, err)
		}
	}
	return in, nil
}

// appliesTo reports whether a command names no cluster, except by the variables that lock had too.
func (in inherited) appliesTo(c *cli.Context, files program.Files) bool {
	for flag, value := range map[string]string{"context": in.Chosen, "endpoints": in.Endpoints} {
		if program.Said(c, flag) || isGiven(c, flag) && c.String(flag) != value {
			return false
		}
	}
	return isGiven(c, "context") || isGiven(c, "endpoints") ||
		os.Getenv(configVariable) == in.Config || clusterVariable(files) == ""
}

func (o *Options) useInherited(c *cli.Context, in inherited) (core.Credentials, error) {
	if in.HasSecrets {
		all, err := ReadContexts(o.Files.Contexts)
		if err != nil {
			return core.Credentials{}, err
		}
		saved, err := all.Find(in.Name)
		if err != nil {
			return core.Credentials{}, err
		}
		in.Password = saved.Password
		if in.User == "" {
			in.Password, in.Token = "", saved.Token
		}
	}
	return o.useContext(c, in.Name, in.Context)
}
