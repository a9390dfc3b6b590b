package restore

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"

	"github.com/tidelock-raft/tidelock/cli/internal/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/node"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// defaultNodes is the number of nodes on this host that raft-client asks without --endpoints.
const defaultNodes = 3

// others are the machines that belong to a backup of the default machine, and where they are.
type others struct {
	source string // the arguments of machine restore --all, quoted; empty: their place is unknown
	names  []string
	lacks  []string // those that were not saved
}

// runFile is run for a file of any kind. source names it for a later command; empty: o.File does.
func runFile(ctx context.Context, o Options, source string) error {
	file, err := os.Open(o.File)
	if err != nil {
		return run(o, others{}) // which reports it, after any invalid flag
	}
	defer file.Close()
	path, err := filepath.Abs(o.File)
	if err != nil {
		return err
	}
	if info, err := file.Stat(); err == nil && info.IsDir() {
		location := url.URL{Scheme: "file", Path: filepath.ToSlash(path)}
		return exit.Usagef("restore: %s is a directory; for scheduled backups, use %s; for the data "+
			"directory of a stopped node, add --at or --before", o.File, quote.Shell(location.String()))
	}
	set, err := backupset.Open(file, o.File)
	if err != nil {
		return node.ExitError(err)
	}
	if set == nil {
		var rest others
		if _, err := os.Stat(path + ".sha256"); err == nil { // it may be a scheduled backup
			dir := archive.Dir(filepath.Dir(path))
			if _, err := os.Stat(filepath.Join(string(dir), "machines")); err == nil {
				// A directory has no failures of a store.
				rest, _ = o.scheduled(ctx, archive.Schedule{Bucket: dir}, filepath.Base(path))
			}
		}
		return run(o, rest)
	}
	if source == "" {
		source = path
	}
	rest := others{source: quote.Shell(source)}
	for _, m := range set.Machines[1:] {
		rest.names = append(rest.names, m.Name)
	}
	for _, lack := range set.Lacks {
		rest.lacks = append(rest.lacks, lack.Name)
	}
	return withCopy(o, "extracting", func(w io.Writer) error {
		_, err := set.Verify(set.Machines[0], w)
		return node.ExitError(err)
	}, func(o Options) error { return run(o, rest) })
}

// scheduled returns the machines that belong to a scheduled backup.
func (o Options) scheduled(ctx context.Context, s archive.Schedule, name string) (others, error) {
	c, err := backupurl.ReadCluster(ctx, s.Bucket, name)
	if err != nil {
		return others{}, backupurl.StoreFailure(err) // the restore reads the file, and reports damage
	}
	if c.Doubt != nil {
		quote.Fprintf(o.Err, "warning: machines that were created after the backup are unknown: %v\n",
			c.Doubt)
	}
	rest := others{source: quote.Shell(backupurl.OfFile(s, name))}
	for _, g := range c.Machines {
		rest.names = append(rest.names, g.Name)
	}
	return rest, nil
}

// all returns the names of the machines, or nil if only the backup lists them.
func (rest others) all() []string {
	if rest.source == "" {
		return nil
	}
	return append(append([]string{}, rest.names...), rest.lacks...)
}

// print says how to restore the machines. listed are those that the restored backup lists.
func (rest others) print(w io.Writer, c server.Config, listed []string) {
	if rest.source == "" && len(listed) > 0 {
		quote.Fprintf(w, "the backup does not have the other machines (%s), as one of cluster snapshot "+
			"save --all would; when all nodes run, for each: raft-client machine restore NAME FILE\n",
			datadir.Some(listed))
	}
	if len(rest.lacks) > 0 {
		quote.Fprintf(w, "warning: the backup is partial, and lacks %s\n", datadir.Some(rest.lacks))
	}
	if len(rest.names) == 0 {
		return
	}
	input := ""
	if rest.source == quote.Shell("-") {
		input = ", with the same input"
	}
	quote.Fprintf(w, "the other machines (%s) are not restored yet; when all nodes run, once%s:\n",
		datadir.Some(rest.names), input)
	fmt.Fprintf(w, "  raft-client machine restore --all %s --cluster %s%s\n", rest.source,
		quote.Shell(c.Cluster), endpointFlag(c))
}

// endpointFlag returns the flag that leads raft-client to the node, or nothing if its defaults do.
// With TLS it needs a context or a configuration file anyway, which the flag would disable.
func endpointFlag(c server.Config) string {
	host, port, err := net.SplitHostPort(c.APIListen)
	if err != nil || c.APITLS.Cert != "" {
		return ""
	}
	const local = "127.0.0.1"
	if ip := net.ParseIP(host); host == "" || host == "localhost" || ip.IsUnspecified() {
		host = local
	}
	if n, _ := strconv.Atoi(port); host == local && n > defaults.APIPort &&
		n <= defaults.APIPort+defaultNodes {
		return ""
	}
	return " --endpoints " + quote.Shell(net.JoinHostPort(host, port))
}
