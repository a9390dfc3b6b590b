package program

import (
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// variables are the environment variables of all programs, without the options of plugins. No
// program objects to them, even if only another one reads them.
var variables = []string{
	"RAFT_ADVERTISE", "RAFT_API", "RAFT_API_CONNECTIONS", "RAFT_API_LISTEN", "RAFT_APPLIED",
	"RAFT_AT_LEAST", "RAFT_AUTO_INIT", "RAFT_BACKUP", "RAFT_BASE_PORT", "RAFT_BIND",
	"RAFT_CHECK_FILES",
	"RAFT_CLOCK_DRIFT", "RAFT_CLUSTER", "RAFT_CONFIG", "RAFT_CONTEXT", "RAFT_COUNT", "RAFT_DATA",
	"RAFT_DISCOVER", "RAFT_DISCOVER_LISTEN", "RAFT_DISK_RESERVE", "RAFT_DRAIN_DELAY",
	"RAFT_ELECTION", "RAFT_ENDPOINTS", "RAFT_FROM", "RAFT_HEARTBEAT", "RAFT_HISTORY",
	"RAFT_HISTORY_BYTES", "RAFT_ID", "RAFT_INSECURE", "RAFT_JOIN", "RAFT_LEARNER", "RAFT_LISTEN",
	"RAFT_LOG_FORMAT", "RAFT_LOG_LEVEL", "RAFT_MACHINE", "RAFT_MAX_STALE", "RAFT_MEMORY_LIMIT",
	"RAFT_NO_SESSION", "RAFT_ON_MACHINE", "RAFT_OUTPUT", "RAFT_PASSWORD_FILE", "RAFT_PEERS",
	"RAFT_PEER_APIS", "RAFT_PLAN", "RAFT_PRIORITY", "RAFT_PROCS", "RAFT_READ",
	"RAFT_REPLACE_AFTER", "RAFT_ROUTES_HOSTS", "RAFT_ROUTES_LISTEN", "RAFT_ROUTES_ORIGINS",
	"RAFT_ROUTES_PROXIES", "RAFT_ROUTES_RATE", "RAFT_ROUTES_TLS_CA", "RAFT_ROUTES_TLS_CERT",
	"RAFT_ROUTES_TLS_KEY", "RAFT_ROUTES_TLS_MODE", "RAFT_SCRIPT", "RAFT_SEED",
	"RAFT_SNAPSHOT_BYTES", "RAFT_SNAPSHOT_ENTRIES", "RAFT_SOURCE",
	"RAFT_STORE", "RAFT_TARGET", "RAFT_TICK", "RAFT_TIMEOUT", "RAFT_TLS",
	"RAFT_TLS_CA", "RAFT_TLS_CERT", "RAFT_TLS_KEY", "RAFT_TLS_NAME", "RAFT_TOKEN_FILE",
	"RAFT_TRACE_ENDPOINT", "RAFT_TRACE_RATIO", "RAFT_TRACE_RPC", "RAFT_TRANSPORT", "RAFT_USER",
	"RAFT_ZONE",
}

// flagless are the variables that have no flag: secrets, and those that lock sets for its command.
var flagless = []string{
	"RAFT_PASSWORD", "RAFT_TOKEN", "RAFT_LOCK_NAME", "RAFT_LOCK_TOKEN", LockConnection, LockKeeper,
}

// The variables that lock sets for the programs themselves.
const (
	LockMark       = "RAFT_LOCK_JOB_"       // begins a name that marks the processes of a command
	LockConnection = "RAFT_LOCK_CONNECTION" // tells a client within the command where the lock is
	LockKeeper     = "RAFT_LOCK_KEEPER"     // starts the process that holds the lock
)

// foreign matches the variables that Kubernetes sets for a service whose name begins with raft.
var foreign = quote.Pattern(`^RAFT.*_(SERVICE_HOST$|PORT(_|$))`)

// trimLineEnds removes the line end from each variable that begins with RAFT_, before anything
// reads it. A file of variables that was saved on Windows leaves one. Those in flagless stay as
// they are, because a password may end with a line break.
func trimLineEnds() {
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		trimmed := strings.TrimRight(value, "\r\n")
		if trimmed != value && strings.HasPrefix(name, "RAFT_") && !slices.Contains(flagless, name) {
			_ = os.Setenv(name, trimmed) // it fails only for a name or value that Environ cannot have
		}
	}
}

// checkVariables returns an exit.ErrUsage for a near miss of a variable, without which a command
// would go on with a default. Any other variable that begins with RAFT_ and that no program reads
// may belong to other software, and gets a warning.
func checkVariables(w io.Writer, root *cli.Command, environment []string) error {
	common := slices.Concat(variables, flagless)
	known := sync.OnceValue(func() []string { return slices.Concat(Variables(root), common) })
	for _, entry := range environment {
		name, _, _ := strings.Cut(entry, "=")
		upper := strings.ToUpper(name)
		if runtime.GOOS == "windows" { // which ignores the case
			name = upper
		}
		if !strings.HasPrefix(upper, "RAFT") || slices.Contains(common, name) ||
			slices.Contains(known(), name) || strings.HasPrefix(name, LockMark) ||
			foreign().MatchString(name) || isOfPlugin(name, known()) {
			continue
		}
		if meant := nearVariables(upper, known()); meant != nil {
			return exit.Usagef("unknown environment variable %s; rename it to %s, or unset it", name,
				strings.Join(meant, " or "))
		}
		if strings.HasPrefix(name, "RAFT_") {
			quote.Fprintf(w, "%s: warning: unknown environment variable %s\n", root.Name, name)
		}
	}
	return nil
}

// valueKind matches the last word of a variable if that only says what kind of value it has.
var valueKind = quote.Pattern(`_(NAME|FILE|PATH|DIR|LIST|URL|URI|ADDR|ADDRESS)$`)

// nearVariables returns the known variables that differ from a name in upper case only by a few
// typos, or by valueKind. The common prefix does not count as length.
func nearVariables(name string, known []string) []string {
	bare := func(s string) string { return strings.TrimLeft(strings.TrimPrefix(s, "RAFT"), "_-.") }
	meanings := map[string][]string{"DRY_RUN": {"RAFT_PLAN"}} // the other name of its flag
	for _, variable := range known {
		meanings[bare(variable)] = []string{variable}
	}
	word := bare(name)
	stem := valueKind().ReplaceAllString(word, "")
	if stem != "ID" { // too short for a typo: RAFT_PID and RAFT_UID are other words
		delete(meanings, "ID")
	}
	if meant := args.Similar(word, meanings); meant != nil {
		return meant
	}
	meanings["MACHINE"] = []string{"RAFT_ON_MACHINE"} // only a client has a machine with a name
	if file := meanings[stem+"_FILE"]; file != nil {
		return file
	}
	return args.Similar(stem, meanings)
}

// refuse makes every command of a program fail with an error. The help is still printed.
func refuse(root *cli.Command, err error) {
	for _, c := range Walk(root) {
		if c.Action != nil {
			c.Action = func(*cli.Context) error { return err }
		}
	}
}

// Known lists the environment variables of all programs, without the options of plugins.
func Known() []string { return slices.Clone(variables) }

// Variables lists the environment variables of a command and of those below it.
func Variables(root *cli.Command) []string {
	var names []string
	for _, f := range root.Flags {
		if f, ok := f.(cli.DocGenerationFlag); ok {
			names = append(names, f.GetEnvVars()...)
		}
	}
	for _, c := range root.Subcommands {
		names = append(names, Variables(c)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isOfPlugin reports whether a variable may belong to a plugin that is not built in.
func isOfPlugin(name string, known []string) bool {
	for _, kind := range []string{"RAFT_STORE_", "RAFT_TRANSPORT_", "RAFT_MACHINE_", "RAFT_API_"} {
		option, found := strings.CutPrefix(name, kind)
		plugin, _, hasOption := strings.Cut(option, "_")
		if found && hasOption {
			return !slices.ContainsFunc(known, func(other string) bool {
				return strings.HasPrefix(other, kind+plugin+"_")
			})
		}
	}
	return false
}
