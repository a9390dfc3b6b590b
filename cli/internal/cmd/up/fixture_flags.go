package up

import (
	"reflect"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/process/devcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// freePort is an address whose port the system chooses.
const freePort = "127.0.0.1:0"

// fixed are the values that keep the node apart from any cluster. The command line cannot change
// them, nor the flags of TLS.
var fixed = map[string]string{
	"id": "1", "peers": "", "join": "", "peer-apis": "", "discover": "", "discover-listen": "",
	"learner": "false", "bind": "127.0.0.1", "listen": "127.0.0.1:1", "advertise": "127.0.0.1:1",
	"transport": devcluster.MemoryTransport, "data": "", "backup": "", "machine.lua.script": "",
}

// preset are the values that the command line can change, but a configuration file cannot.
var preset = map[string]string{
	"api-listen": freePort, "routes.listen": freePort, "routes.hosts": "", "trace-endpoint": "",
	"api": "", "api.http.listen": "", "api.grpc.listen": "", "api.redis.listen": "",
	"election": "20ms", "heartbeat": "10ms", "tick": "10ms", // even a lone node waits to be elected
	"disk-reserve": "1MiB", // a node allocates its reserve at the start

	"store.wal.blocking-sync": "true", // a process that has used io_submit is slow to exit
}

// flags returns those of a node, without their environment variables.
func flags() []cli.Flag {
	all := node.Flags()
	for _, f := range all { // each type of flag has the field, and none has a method that sets it
		reflect.ValueOf(args.Plain(f)).Elem().FieldByName("EnvVars").SetZero()
	}
	return all
}

// isolate sets the flags that the configuration file of a real node must not set.
func isolate(c *cli.Context) error {
	for _, f := range c.Command.Flags {
		name := f.Names()[0]
		value, isFixed := fixed[name]
		isFixed = isFixed || slices.Contains(strings.Split(name, "."), "tls")
		usual, isPreset := preset[name]
		var err error
		switch isSaid := program.Said(c, name); {
		case isFixed && isSaid:
			err = exit.Usagef("--%s is not for a test, whose node runs alone, in a temporary directory "+
				"and without TLS", name)
		case isFixed:
			err = c.Set(name, value)
		case isPreset && !isSaid:
			err = c.Set(name, usual)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
