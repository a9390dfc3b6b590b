package importer

import (
	"testing"
	"time"
)

// TestBatchesFitTheTimeoutOnASlowLink sends batches of the largest size that is allowed.
func TestBatchesFitTheTimeoutOnASlowLink(t *testing.T) {
	const timeout = 5 * time.Second
	for _, rate := range []int{32_000, 125_000, 1e9} { // bytes a second
		limit := firstBytes
		for range 20 {
			took := time.Duration(limit) * time.Second / time.Duration(rate)
			if took > timeout {
				t.Fatalf("%d bytes a second: a batch takes %v", rate, took)
			}
			limit = nextBytes(limit, limit, took, timeout/timeShare)
		}
		if least := min(rate/2, batchBytes); limit < least {
			t.Errorf("%d bytes a second: got a limit of %d, want at least %d", rate, limit, least)
		}
	}
}
