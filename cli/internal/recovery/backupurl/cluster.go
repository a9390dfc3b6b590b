package backupurl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// Cluster lists the machines that belong to a scheduled backup of the default machine.
type Cluster struct {
	Meta backup.Meta // of that backup
	// Machines are by name. Those in the state directory.Unrestored were not restored yet in the
	// cluster that made the backup. Their data is in the backups of an ancestor, under their History.
	Machines []*directory.Group
	Dropped  []*directory.Group // it lists them, but they were dropped later
	// Doubt says why the later changes are unknown; nil: they were read, or none is recorded.
	Doubt error
}

// ReadCluster returns the newest list of machines for the history of a backup in a bucket.
func ReadCluster(ctx context.Context, bucket archive.Bucket, name string) (c Cluster, _ error) {
	meta, d, err := readDirectory(ctx, bucket, name)
	if err != nil {
		return c, err
	}
	return ClusterOf(ctx, bucket, meta, d)
}

// ReadOwnCluster returns the machines that a backup itself lists, without later changes.
func ReadOwnCluster(ctx context.Context, bucket archive.Bucket, name string) (Cluster, error) {
	meta, d, err := readDirectory(ctx, bucket, name)
	if err != nil {
		return Cluster{}, err
	}
	return Cluster{Meta: meta, Machines: d.Machines()}, nil
}

// readDirectory returns the description of a backup, and the machines that it lists.
func readDirectory(
	ctx context.Context, bucket archive.Bucket, name string,
) (backup.Meta, *directory.Directory, error) {
	where := bucket.String() + "/" + name
	file, err := bucket.Get(ctx, name)
	if err != nil {
		return backup.Meta{}, nil, fmt.Errorf("read %s: %w", where, err)
	}
	defer file.Close()
	return backupset.ReadDirectory(file, where)
}

// ClusterOf is ReadCluster for a state of the default machine, and its directory.
func ClusterOf(
	ctx context.Context, bucket archive.Bucket, meta backup.Meta, d *directory.Directory,
) (c Cluster, _ error) {
	c.Meta, c.Machines = meta, d.Machines()
	later, err := readList(ctx, bucket, meta.History.ID)
	if errors.Is(err, archive.ErrCold) { // the machines have not changed for long
		if at, _ := archive.DirectoryIndex(ctx, bucket, meta.History.ID); at != 0 && at <= d.Index {
			return c, nil
		}
	}
	c.Doubt = err
	if err == nil && later.Index > d.Index {
		c.Dropped = slices.DeleteFunc(c.Machines, func(g *directory.Group) bool {
			return later.Find(g.Name, directory.Ready) != nil || later.Awaited(g.Name) != nil
		})
		c.Machines = later.Machines()
	}
	if err := StoreFailure(err); err != nil {
		return c, err
	}
	if meta.Name == "" && (err != nil || later.Index == 0) {
		err = c.addUnlisted(ctx, bucket)
		c.Doubt = cmp.Or(c.Doubt, err)
	}
	return c, StoreFailure(err)
}

// addUnlisted stands in for a list that is missing or damaged. It adds the machines of the cluster
// that were saved after the state of the default machine, in place of any of the same name.
func (c *Cluster) addUnlisted(ctx context.Context, bucket archive.Bucket) error {
	var names []string
	all := bucket.(archive.Folders).Folder("machines").(archive.FolderLister)
	err := all.ListFolders(ctx, func(name string) error {
		if directory.CheckName(name) == nil {
			names = append(names, name)
		}
		return nil
	})
	var isForeign map[core.HistoryID]bool
	if err == nil && len(names) > 0 {
		isForeign, err = c.foreignMachines(ctx, bucket)
	}
	for i := 0; err == nil && i < len(names); i++ {
		var meta backup.Meta
		meta, err = c.lastOf(ctx, Folder(bucket, names[i]), isForeign)
		hasName := func(g *directory.Group) bool { return g.Name == names[i] }
		k := slices.IndexFunc(c.Machines, hasName)
		if meta.Name == names[i] && (k < 0 || c.Machines[k].History.ID != meta.History.ID) {
			c.Machines = append(slices.DeleteFunc(c.Machines, hasName), &directory.Group{
				ID: meta.Group, Name: meta.Name, State: directory.Ready, History: meta.History,
				Replicas: make([]core.NodeID, max(meta.Replicas, 1)),
			})
		}
	}
	slices.SortFunc(c.Machines, func(a, b *directory.Group) int { return cmp.Compare(a.Name, b.Name) })
	return err
}

// foreignMachines returns the histories of the machines that other clusters in the bucket have
// listed. A restored cluster may have the name of the old one.
func (c *Cluster) foreignMachines(
	ctx context.Context, bucket archive.Bucket,
) (map[core.HistoryID]bool, error) {
	list, err := archive.List(ctx, bucket)
	isForeign, isRead := map[core.HistoryID]bool{}, map[core.HistoryID]bool{c.Meta.History.ID: true}
	for _, b := range list {
		var history core.HistoryID
		if history.UnmarshalText([]byte(b.History)) != nil || isRead[history] {
			continue
		}
		isRead[history] = true
		d, err := readList(ctx, bucket, history)
		if StoreFailure(err) != nil {
			return nil, err
		} else if err == nil {
			for _, g := range backupset.Ready(d) {
				isForeign[g.History.ID] = true
			}
		}
	}
	return isForeign, err
}

// Owns reports whether a backup may be of the cluster. For a named machine that the cluster no
// longer lists with that history, only the name of the cluster can tell.
func (c Cluster) Owns(meta backup.Meta) bool {
	if meta.Name == "" {
		return meta.History.ID == c.Meta.History.ID && meta.Cluster == c.Meta.Cluster
	}
	if g := c.find(meta.Name); g != nil && g.History.ID == meta.History.ID {
		return true
	}
	return meta.Cluster == c.Meta.Cluster
}

// lastOf describes the last backup in a folder that the cluster has made after its state, if any.
func (c *Cluster) lastOf(
	ctx context.Context, folder archive.Bucket, isForeign map[core.HistoryID]bool,
) (last backup.Meta, _ error) {
	list, _, err := archive.Newest(ctx, folder)
	for i := 0; err == nil && i < len(list); i++ {
		var meta backup.Meta
		meta, err = ReadMeta(ctx, folder, list[i].Name)
		isOwn := meta.Cluster == c.Meta.Cluster && !isForeign[meta.History.ID]
		if isOwn && meta.Taken > max(c.Meta.Taken, last.Taken) {
			last = meta
		}
	}
	return last, err
}

// readList returns the newest list of machines that the nodes have recorded, or an empty one.
func readList(
	ctx context.Context, bucket archive.Bucket, history core.HistoryID,
) (*directory.Directory, error) {
	data, err := archive.ReadDirectory(ctx, bucket, history)
	if data == nil {
		return new(directory.Directory), err
	}
	d, err := decodeList(data)
	if err != nil {
		return nil, fmt.Errorf("the list of machines in %s: %w", bucket, err)
	}
	return d, nil
}

func decodeList(data []byte) (*directory.Directory, error) {
	d := new(directory.Directory)
	if err := json.Unmarshal(data, d); err != nil {
		return nil, err
	}
	all := slices.Concat(d.Groups, d.Unrestored)
	if len(all) > directory.MaxGroups || slices.Contains(all, nil) {
		return nil, fmt.Errorf("the file is damaged: it has a null entry or more than %d machines",
			directory.MaxGroups)
	}
	for _, g := range all {
		if err := directory.CheckName(g.Name); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// Folder returns the bucket with the backups of a machine. The outer one must come from Parse.
func Folder(bucket archive.Bucket, machine string) archive.Bucket {
	return bucket.(archive.Folders).Folder(folderOf(machine))
}

func folderOf(machine string) string { return "machines/" + machine }

// HasMachine reports whether the location of a URL has a backup of a named machine, or lists it.
// It passes over most errors, because a user may have the right to read only one file.
func HasMachine(ctx context.Context, url, name string) (bool, error) {
	s, _, err := Parse(url, os.Getenv)
	if err != nil {
		return false, exit.Usagef("%w", err)
	}
	list, err := archive.List(ctx, Folder(s.Bucket, name))
	if err != nil || len(list) > 0 {
		return err == nil, StoreFailure(err)
	}
	var c Cluster
	found, err := Locate(ctx, url, Want{})
	if err == nil {
		c, err = ReadCluster(ctx, s.Bucket, found.Name)
	}
	return c.find(name) != nil, StoreFailure(err)
}

// OfFile returns the URL of a file at the location of a schedule that comes from Parse. It has the
// parameters that lead to the store, and works from any directory.
func OfFile(s archive.Schedule, name string) string {
	if dir, ok := s.Bucket.(archive.Dir); ok {
		u := url.URL{Scheme: "file", Path: path.Join("/", filepath.ToSlash(string(dir)), name)}
		return u.String()
	}
	u, query, _ := split(s.URL) // Parse has accepted it
	if strings.HasSuffix(u.Path, archive.Extension) {
		u.Path = path.Dir(u.Path)
	}
	query.Del("every")
	query.Del("keep")
	query.Del("log")
	u.Path, u.RawQuery = path.Join("/", u.Path, name), query.Encode()
	return u.String()
}

// OfMachine is OfFile for the folder of a machine.
func OfMachine(s archive.Schedule, machine string) string { return OfFile(s, folderOf(machine)) }
