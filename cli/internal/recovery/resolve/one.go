package resolve

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/files"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Choice selects one machine of a source. The first of these rules applies:
//
//  1. Of names the machine.
//  2. A file with one machine, or the folder of a named machine, has only that machine.
//  3. The source has a machine Name.
//  4. The source is the log of a cluster, and neither that nor the cluster that gets the state has
//     a named machine. Only the default one can be meant then.
//
// Otherwise the choice is refused.
type Choice struct {
	Name string // of the machine that gets the state
	Of   string // empty: the user has not chosen
	// Cluster returns Options.Into and Options.Directory for the cluster that gets the state. It is
	// not called for a file that cannot be read. nil: there is no such cluster.
	Cluster func() (core.History, *directory.Directory, error)
}

// One returns the state of one machine of a source; see Open for the arguments. listed is set only
// for a file of all machines. A local file is verified first, and a stream by its reader.
func One(
	ctx context.Context, s program.Streams, path string, r source.Request, c Choice,
) (b *Backup, listed backupset.Machine, err error) {
	o := opener{Streams: s}
	if r.IsZero() && !strings.Contains(path, "://") {
		b, listed, err = o.oneOfFile(path, c)
	} else if r.IsZero() {
		r = r.WithPath(path)
	}
	var awaited *directory.Group
	if err == nil && c.Cluster != nil {
		if o.Into, o.Directory, err = c.Cluster(); err == nil && cmp.Or(c.Of, c.Name) == c.Name {
			awaited = o.Directory.Awaited(c.Name)
		}
	}
	if err == nil && b == nil {
		if b, err = o.oneOfAwaited(ctx, r, c, awaited); err == nil {
			o.warnOfDrop(ctx, r, b.Meta)
		}
	}
	if err == nil {
		err = o.check(c, r, b)
	}
	if err == nil && awaited != nil {
		err = o.compare(ctx, r, c.Name, b)
	}
	if err != nil && b != nil {
		_ = b.Close() // it was only read
		b = nil
	}
	return b, listed, err
}

// oneOfAwaited is oneOfSource for a machine that the cluster waits for, unless g is nil.
func (o opener) oneOfAwaited(
	ctx context.Context, r source.Request, c Choice, g *directory.Group,
) (*Backup, error) {
	if isChosen(g) && r.IsRelative {
		return nil, errRecorded(r, g.Name, g)
	}
	if g != nil { // else o.Directory may be nil
		if err := o.checkNoted(r, g.Name); err != nil {
			return nil, err
		}
	}
	if g == nil || !r.IsURL() || r.NamesMoment() {
		return o.oneOfSource(ctx, r, c)
	}
	l, err := o.listerFor(ctx, r)
	switch {
	case err != nil:
		return nil, err
	case fileOf(r) != "" && l.cluster.Name != "": // a backup of the machine itself
	case isChosen(g):
		quote.Fprintf(o.Err, "machine %s gets the state that tidelock restore has chosen\n", g.Name)
		return l.openAwaited(ctx, g)
	default:
		if err := o.checkNewest(ctx, r, g.Name); err != nil {
			return nil, err
		}
	}
	return o.oneOfSource(ctx, r, c)
}

// compare is warnOfMoment for the state of one machine.
func (o opener) compare(ctx context.Context, r source.Request, name string, b *Backup) (err error) {
	isOther := o.Into.After != 0 && b.beside.History == o.Into.After && b.beside.Index != o.Into.From
	if r.IsURL() && !isChosen(o.Directory.Awaited(name)) {
		_, isOther, err = o.ofDefault(ctx, r, name, moment.Moment{At: time.Unix(0, b.Meta.Taken)})
	}
	o.warnOfMoment(name, b, isOther || o.namesOtherTime(r))
	return err
}

// fileOf returns the backup that the URL of a request names, if any.
func fileOf(r source.Request) string {
	_, name, _ := backupurl.Parse(r.Path(), os.Getenv) // Locate reports its error
	return name
}

// check refuses a backup of another machine than the one that the user has chosen.
func (o opener) check(c Choice, r source.Request, b *Backup) error {
	got := cmp.Or(b.Meta.Name, core.DefaultMachine)
	switch {
	case c.Of != "" && c.Of != got:
		return exit.Usagef("--of is %s, but the backup is of machine %s", c.Of, got)
	case c.Of != "" || got != core.DefaultMachine:
		return nil
	}
	d, err := b.directory()
	if err != nil {
		return err
	}
	own := cmp.Or(o.Directory, new(directory.Directory))
	if d.Find(c.Name, directory.Ready) != nil || d.Awaited(c.Name) != nil ||
		own.Awaited(c.Name) != nil {
		return exit.Usagef("the source has the data of machine %[1]s, not of machine %[2]s; use a "+
			"backup of %[2]s, or add --of %[1]s to give %[2]s the data of %[1]s", got, c.Name)
	}
	isFile := r.IsZero() && !r.IsURL()
	hasOne := len(d.Machines()) == 0
	if isFile || hasOne && (r.IsZero() && fileOf(r) != "" || !r.IsURL() && len(own.Machines()) == 0) {
		return nil
	}
	return exit.Usagef("the source has no machine %s; add --of with the machine whose data it is to "+
		"get, such as --of %s", c.Name, core.DefaultMachine)
}

// directory returns the machines that a backup lists. The backup can still be read as a whole.
func (b *Backup) directory() (*directory.Directory, error) {
	if b.Replayed != nil {
		return b.Replayed.Directory, nil
	}
	var head bytes.Buffer
	_, d, err := backupset.ReadDirectory(io.TeeReader(b.Reader, &head), "the backup")
	b.Reader = io.MultiReader(&head, b.Reader)
	return d, err
}

// oneOfSource opens a machine of a URL, a data directory or a running cluster.
func (o opener) oneOfSource(ctx context.Context, r source.Request, c Choice) (*Backup, error) {
	var m source.Machine
	if c.Of == "" {
		if has, err := r.Has(ctx, c.Name); err != nil {
			return nil, err
		} else if has {
			m.Name = c.Name
		}
	} else if c.Of != core.DefaultMachine {
		m.Name = c.Of
	}
	if !r.IsZero() {
		return replay(ctx, r, m, reporting(moment.Options{}, o.Streams))
	}
	found, err := locateListed(ctx, r, m)
	if err != nil {
		return nil, err
	}
	if fileOf(r) != "" {
		_, err = backupurl.WarnOfLog(ctx, o.Err, found.Bucket)
	} else if r.IsLatest, err = backupurl.HasLog(ctx, found.Bucket); r.IsLatest {
		return replay(ctx, r, m, reporting(moment.Options{}, o.Streams))
	} else if err == nil {
		quote.Fprintf(o.Err, "the newest backup is %s/%s\n", found.Bucket, found.Name)
	}
	if err != nil {
		return nil, err
	}
	return fetchLocated(ctx, r, found)
}

// oneOfFile opens a machine of a file or of standard input. Only a file of all machines is copied
// to a temporary file.
func (o opener) oneOfFile(path string, c Choice) (_ *Backup, none backupset.Machine, _ error) {
	in, err := openInput(o.Streams, path)
	if err != nil {
		return nil, none, err
	}
	if !in.isSet() {
		b, err := verified(in)
		return b, none, err
	}
	file, closeFile, err := in.seekable()
	if err != nil {
		return nil, none, err
	}
	b, listed, err := member(file, in.name, c)
	if err != nil {
		closeFile()
		return nil, none, err
	}
	b.Closer = closer(closeFile)
	return b, listed, nil
}

// verified returns the backup of one machine, after a check of all of it if that is a regular file.
func verified(in input) (*Backup, error) {
	size := files.Size(in.file)
	if size > 0 {
		defer in.meter.Clear()
		if _, err := files.VerifyBackup(in.name, in.meter); err != nil {
			_ = in.Close() // it was only read
			return nil, err
		}
	}
	return newBackup(in, in.name, size)
}

// member opens a machine of a file of all machines.
func member(file *os.File, name string, c Choice) (_ *Backup, none backupset.Machine, _ error) {
	set, err := backupset.Read(file, files.Size(file), name)
	if err != nil {
		return nil, none, err
	}
	cluster, want := clusterIn(set), cmp.Or(c.Of, c.Name)
	all := append(cluster.Machines, cluster.Default)
	i := slices.IndexFunc(all, func(m Machine) bool { return m.Name == want })
	if len(all) == 1 && c.Of == "" {
		i = 0
	} else if i < 0 {
		return nil, none, exit.Usagef("restore: %s is a backup of a cluster without a machine %s; to "+
			"restore one under another name, add --of with its name in the backup", name, want)
	}
	b, err := all[i].Open(context.Background()) // a file needs no context
	if err == nil {
		b.beside = cluster.Default.Machine
	}
	return b, all[i].Machine, err
}
