package whole

import "testing"

func TestDeliveriesSeeds(t *testing.T) {
	runLoadSeeds(t, "whole-deliveries", RunDeliveriesSeed, "repetitions at other nodes",
		"deliveries after a failure", "unknown outcomes", "altered", "late", "reads", "pushes")
}
