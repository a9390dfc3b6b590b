package space

import (
	"strings"
	"testing"
)

// inodeDisk is a fakeDisk with so many free inodes of 1000.
type inodeDisk struct {
	*fakeDisk
	free uint64
}

func (d inodeDisk) Inodes(string) (free, all uint64) { return d.free, 1000 }

func TestDiskWithoutInodesIsFullAndNamedSo(t *testing.T) {
	for free, want := range map[uint64]bool{minInodes: false, minInodes - 1: true} {
		n := newFakeNode(t)
		n.config.Disk.fs, n.bytes = inodeDisk{n.disk, free}, 2*mib
		n.next(40 * mib)
		f := n.admit(1000)
		if (f != nil) != want || want && !strings.Contains(f.Message, "node 1 is out of inodes") {
			t.Errorf("%d free inodes: got %v", free, f)
		}
	}
}
