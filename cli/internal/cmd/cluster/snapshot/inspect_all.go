package snapshot

import (
	"errors"
	"io"
	"text/tabwriter"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/machineplugin"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// contentOfSet is the content of a backup of a cluster in JSON.
type contentOfSet struct {
	File     string           `json:"file"`
	Machines []machineOfSet   `json:"machines"`
	Lacks    []backupset.Lack `json:"lacks,omitempty"`
}

type machineOfSet struct {
	backupset.Machine
	Taken string `json:"taken"`
}

// runSet verifies the backups of all machines, and lists them. The error names each damaged one.
func (o Inspect) runSet(set *backupset.Set) (damage error) {
	c := contentOfSet{File: o.File, Lacks: set.Lacks}
	for _, m := range set.Machines {
		meta, err := set.Verify(m, io.Discard)
		damage = errors.Join(damage, err)
		c.Machines = append(c.Machines, machineOfSet{m, clock(meta.Taken)})
	}
	if damage != nil {
		return damage
	}
	body, err := backup.NewReader(set.Backup(set.Machines[0]), o.File)
	if err == nil {
		err = machineplugin.Choice{Name: o.Machine}.Check(body.Meta(), body)
	}
	if err != nil {
		return err
	}
	if o.JSON {
		return connect.PrintJSON(o.Out, c)
	}
	table := tabwriter.NewWriter(o.Out, 0, 0, 2, ' ', 0)
	quote.Fprintf(table, "file\t%s, all checksums are correct\n", c.File)
	for _, m := range c.Machines {
		quote.Fprintf(table, "machine\t%s: index %d, %d bytes, taken %s", m.Name, m.Index, m.Bytes,
			m.Taken)
		if m.Replicas != 0 {
			quote.Fprintf(table, ", replicas %d", m.Replicas)
		}
		quote.Fprintf(table, "\n")
	}
	for _, lack := range c.Lacks {
		quote.Fprintf(table, "lacks\t%s: %s\n", lack.Name, lack.Reason)
	}
	return table.Flush()
}
