package whole

import "testing"

func TestDeliveriesSeeds(t *testing.T) {
	s := runSeeds(t, "whole-deliveries", 8, RunDeliveriesSeed)
	s.require(8, "repetitions at other nodes",
		"deliveries after a failure", "unknown outcomes", "altered", "late", "reads", "pushes")
}
