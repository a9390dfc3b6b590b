package whole

import "testing"

func TestWebSeeds(t *testing.T) {
	runSeeds(t, "whole-web", 8, RunWebSeed)
}
