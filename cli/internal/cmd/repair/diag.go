package repair

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// DiagOptions are the options of diag.
type DiagOptions struct {
	connect.Options
	File    string
	Profile time.Duration      // length of the CPU profile; zero: none
	HTTP    []connect.Endpoint // nodes that serve HTTP on a separate address
}

// NewDiag returns the command that packs the status, metrics, logs, configuration and profiles of
// all nodes into one archive, for a problem report. diag_fetch.go lists the files of a node.
func NewDiag(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "diag", ArgsUsage: "[FILE]",
		Usage: "collect status, logs, profiles and configuration of all nodes",
		Description: "Writes a .tar.gz for a problem report, without passwords, tokens, keys or the\n" +
			"state of the machine. It needs no leader, and lists what it could not collect. The\n" +
			"default file name contains the date and time. An existing file is not replaced.\n\n" +
			"  tidelock diag\n" +
			"  tidelock diag slow.tar.gz --profile 30s --target 2",
		Flags: append(connect.Flags(), &cli.DurationFlag{
			Name: "profile", Value: 5 * time.Second, Usage: "`TIME` of the CPU profiles; 0 for none",
		}, &cli.StringFlag{
			Name: "http", DefaultText: "the endpoints",
			Usage: "addresses of nodes that have --api.http.listen: a `LIST` of id=host:port",
		}),
		Action: connect.Action(env, 0, 1, func(c *cli.Context, common connect.Options) error {
			o, err := parseDiag(c, common)
			if err != nil {
				return err
			}
			return o.Print(runDiag(c.Context, o))
		}),
	}
}

func parseDiag(c *cli.Context, common connect.Options) (o DiagOptions, err error) {
	usual := "tidelock-diag-" + time.Now().UTC().Format("20060102-150405") + ".tar.gz"
	o = DiagOptions{Options: common, File: cmp.Or(c.Args().First(), usual),
		Profile: c.Duration("profile")}
	if o.Profile < 0 || o.Profile > api.MaxTimeout || o.Profile%time.Second != 0 {
		return o, exit.Usagef("--profile is %v, want whole seconds from 0 to %v", o.Profile,
			api.MaxTimeout)
	}
	if list := c.String("http"); list != "" {
		if o.HTTP, err = connect.ParseEndpoints(list); err != nil ||
			strings.Count(list, "=") != len(o.HTTP) {
			return o, exit.Usagef("--http is %q, want a list of id=host:port", list)
		}
	}
	return o, nil
}

// result is the result in JSON.
type result struct {
	File    string   `json:"file"`
	Nodes   int      `json:"nodes"` // the number of nodes that answered
	Files   int      `json:"files"`
	Missing []string `json:"missing"` // each with the reason
}

// Text implements connect.Result.
func (r result) Text(w io.Writer) error {
	text := quote.Sprintf("OK file=%s nodes=%d files=%d\n", r.File, r.Nodes, r.Files)
	for _, line := range r.Missing {
		text += "missing " + quote.Terminal(line) + "\n"
	}
	_, err := io.WriteString(w, text)
	return err
}

// runDiag writes the archive. After an error there is none.
func runDiag(ctx context.Context, o DiagOptions) (result, error) {
	r := result{File: o.File, Missing: []string{}}
	out, err := os.OpenFile(o.File, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		err = exit.Usagef("%s exists; remove it, or name another file", o.File)
	}
	if err != nil {
		return r, err
	}
	var files []file
	if files, r.Nodes, err = o.fetchAll(ctx); err == nil {
		err = pack(out, r.count(files))
	}
	if err = cmp.Or(err, out.Close()); err != nil {
		_ = os.Remove(o.File)
	}
	return r, err
}

// count replaces the files that could not be fetched by one that lists them.
func (r *result) count(files []file) (fetched []file) {
	for _, f := range files {
		if f.err == nil {
			fetched = append(fetched, f)
		} else {
			r.Missing = append(r.Missing, fmt.Sprintf("%s: %v", f.name, f.err))
		}
	}
	if len(r.Missing) > 0 {
		list := strings.Join(r.Missing, "\n") + "\n"
		fetched = append(fetched, file{name: "missing.txt", data: []byte(list)})
	}
	r.Files = len(fetched)
	return fetched
}

// pack writes a compressed archive with the files in one directory.
func pack(w io.Writer, files []file) error {
	compressed := gzip.NewWriter(w)
	archive := tar.NewWriter(compressed)
	now := time.Now().Truncate(time.Second)
	for _, f := range files {
		err := archive.WriteHeader(&tar.Header{
			Name: "tidelock-diag/" + f.name, Mode: 0o600, Size: int64(len(f.data)), ModTime: now,
		})
		if err == nil {
			_, err = archive.Write(f.data)
		}
		if err != nil {
			return fmt.Errorf("pack %s: %w", f.name, err)
		}
	}
	return cmp.Or(archive.Close(), compressed.Close())
}
