package diagnose

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func usageWithAside() *core.DiskUsage {
	return &core.DiskUsage{
		Dir: "/it's $HOME", SetAsideNames: []string{"wal.before-rejoin-7"},
		SetAside:  core.FileTotal{Files: 3, Bytes: 30 << 20},
		Log:       core.FileTotal{Files: 2, Bytes: 4 << 20},
		Snapshots: core.FileTotal{Files: 1, Bytes: 18 << 20},
		Machines:  []core.MachineUsage{{Name: "bulk", SnapshotBytes: 18 << 20, LogBytes: 2048}},
	}
}

func TestWhatTakesTheDiskIsNamedBeforeDataIsDeleted(t *testing.T) {
	const command = `rm -r -- '/it'\''s $HOME/wal.before-rejoin-7'`
	for _, c := range []struct {
		disk core.DiskStatus
		want []string // in this order
	}{
		{core.DiskStatus{FreeBytes: 4 << 20}, []string{
			"taken by files that were set aside (30 MiB), snapshots (18 MiB), other programs " +
				"(8.0 MiB), the log (4.0 MiB)", "machine bulk has a snapshot of 18 MiB there, and 2.0 KiB",
			command, "df -h", "delete them",
		}},
		{core.DiskStatus{Inodes: 100, OutOfInodes: true}, []string{
			"0 of 100 inodes are free", "inodes are taken by other programs (94), files that were set " +
				"aside (3)", command, "df -i", "node 2 is out of inodes",
		}},
	} {
		w := healthyNodes()
		c.disk.State, c.disk.SizeBytes, c.disk.ReserveBytes = core.DiskOK, 64<<20, 8<<20
		c.disk.Usage = usageWithAside()
		groupOf(&w[0]).FullNode, w[1].Status.Disk = 2, &c.disk
		var lines []string
		for _, f := range NewView(w).checkedFindings() {
			lines = append(append(append(lines, f.Text), f.Evidence...), f.Next...)
		}
		rest := strings.Join(lines, "\n")
		for _, want := range c.want {
			var ok bool
			if _, rest, ok = strings.Cut(rest, want); !ok {
				t.Fatalf("%q is missing or early in %q", want, lines)
			}
		}
	}
}

func TestFreePagesOfTheLogAreNamedWithTheirCure(t *testing.T) {
	for reusable, want := range map[uint64]bool{20 << 20: true, 2 << 20: false} {
		var f Finding
		f.explainDisk(2, &core.DiskStatus{SizeBytes: 64 << 20, Usage: &core.DiskUsage{
			Log: core.FileTotal{Files: 1, Bytes: 24 << 20}, ReusableBytes: reusable,
		}})
		text := strings.Join(append(f.Evidence, f.Next...), "\n")
		if got := strings.Contains(text, "free pages, which a restart"); got != want {
			t.Errorf("%d bytes: got %s", reusable, text)
		}
	}
}

func TestSetAsideFilesAreANoteOnlyInAHealthyCluster(t *testing.T) {
	w := healthyNodes()
	w[1].Status.Disk.Usage = usageWithAside()
	r := NewView(w).checkedReport()
	if len(r.Findings) != 0 || len(r.Notes) != 1 || r.Notes[0].Remedies[0].Loses == nil {
		t.Errorf("got %+v", r)
	}
	electing(w)
	if r = NewView(w).checkedReport(); r.Notes != nil {
		t.Errorf("without a leader: got %+v", r.Notes)
	}
}
