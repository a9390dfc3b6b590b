package node

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
)

// flagError is an error about the values of flags.
type flagError struct {
	error
	text  string
	flags []string // without hyphens
}

func (e *flagError) Error() string { return e.text }
func (e *flagError) Unwrap() error { return e.error }

// about returns err, which is not nil, as an error about some flags.
func about(err error, flags ...string) error { return &flagError{err, err.Error(), flags} }

// badFlag returns an exit.ErrUsage whose message is a flag and then the format.
func badFlag(flag, format string, args ...any) error {
	return about(exit.Usagef("--%s%w", flag, fmt.Errorf(format, args...)), flag)
}

// ExitError marks an error of package server with its exit code. An error of the configuration then
// names flags, not fields.
func ExitError(err error) error {
	var invalid *server.ConfigError
	if errors.As(err, &invalid) {
		var flags []string
		text := invalid.Text(func(f server.Field) string {
			flags = append(flags, flagNames[f])
			return flagOf(f)
		})
		text = strings.Replace(err.Error(), invalid.Error(), text, 1)
		return exit.Mark(&flagError{err, text, flags}, exit.ErrUsage)
	}
	var script *scripting.ScriptError
	if errors.As(err, &script) || errors.Is(err, scripting.ErrLanguage) ||
		errors.Is(err, scripting.ErrLibrary) || errors.Is(err, core.ErrLacksCommand) {
		return exit.Mark(err, exit.ErrRefused)
	}
	return err
}

// flagNames are the flags of the fields that errors name.
var flagNames = map[server.Field]string{
	"ID": "id", "Peers": "peers", "Peers.API": "peer-apis", "Join": "join", "Cluster": "cluster",
	"Bind": "bind", "Dir": "data", "BasePort": "base-port", "Listen": "listen",
	"Advertise": "advertise", "Zone": "zone", "AutoInit": "auto-init",
	"APIListen": "api-listen", "APIConnections": "api-connections", "Transports": "transport",
	"Store": "store", "Tick": "tick", "Heartbeat": "heartbeat", "Election": "election",
	"Priority": "priority", "ClockDrift": "clock-drift", "SnapshotEntries": "snapshot-entries",
	"SnapshotBytes": "snapshot-bytes", "Backup": "backup", "Machine": "machine",
	"DiskReserve": "disk-reserve", "RetainBytes": "history-bytes", "CheckFiles": "check-files",
	"PeerTLS.Cert": "transport.tls.cert", "PeerTLS.Key": "transport.tls.key",
	"PeerTLS.CA": "transport.tls.ca", "PeerTLS.Mode": "transport.tls.mode",
	"Discovery.Names": "discover", "Discovery.Listen": "discover-listen", "Insecure": "insecure",
	"Discovery.Learner": "learner", "Discovery.ReplaceAfter": "replace-after",
	"Routes.Listen": "routes.listen", "APITLS.Cert": "api.tls.cert", "APITLS.Key": "api.tls.key",
}

func flagOf(f server.Field) string { return "--" + flagNames[f] }
