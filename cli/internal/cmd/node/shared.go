package node

import (
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/config/pluginflags"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// Flags returns all flags of a node, for commands that prepare its data directory.
func Flags() []cli.Flag { return append(flags(), pluginflags.Of(plugins.Kinds...)...) }

// Config converts those flags, and the configuration file that they name, to a configuration. It
// ignores --backup, whose credentials only a running node needs; see Backup.
func (o Options) Config(c *cli.Context) (server.Config, error) {
	s, err := load(c)
	if err == nil {
		defer c.Set("backup", c.String("backup")) // which fails only like the next line
		err = c.Set("backup", "")
	}
	if err != nil {
		return server.Config{}, err
	}
	config, err := o.config(s)
	return config, s.explain(err)
}

// IDs returns the nodes of the section [nodes] of a configuration file. An empty path has none.
func IDs(path string) (ids []core.NodeID, err error) {
	if path == "" {
		return nil, nil
	}
	file, err := configfile.Read(path, fileKeys())
	if err != nil {
		return nil, err
	}
	for _, n := range file.Nodes {
		ids = append(ids, n.ID)
	}
	return ids, nil
}
