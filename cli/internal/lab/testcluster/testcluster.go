// Package testcluster starts and measures processes for the tests and programs of the lab. Ports
// and Hosts choose addresses, and a Cluster runs a Node at each Place. A View compares the status
// of the nodes. Verdicts collect the results of checks, and a Section takes measured figures.
package testcluster

import (
	"context"
	"fmt"
	"time"
)

// Patience is the timeout of Await.
const Patience = 2 * time.Minute

const (
	pause   = 50 * time.Millisecond // between two checks of a condition
	silence = time.Second           // timeout of a request for the status of a node
)

// Sleep sleeps, and reports whether ctx has not ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// Await waits until a condition holds.
func Await(ctx context.Context, what string, holds func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	for !holds() {
		if !Sleep(ctx, pause) {
			return fmt.Errorf("%s: not within %v", what, Patience)
		}
	}
	return nil
}
