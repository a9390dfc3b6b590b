package diagnose

import (
	"strings"
	"testing"
)

func TestDeletionsAreAdvisedOnlyWhereTheyFreeSpace(t *testing.T) {
	for free, want := range map[uint64]bool{32 << 10: false, 4 << 20: true} {
		w := healthyNodes()
		groupOf(&w[0]).FullNode = 2
		w[1].Status.Disk.FreeBytes, w[1].Status.Disk.ReserveBytes = free, 8<<20
		next := strings.Join(cannotGrow(NewView(w))[0].Next, "\n")
		if strings.Contains(next, "delete them") != want {
			t.Errorf("%d bytes are free: got %s", free, next)
		}
	}
}
