package whole

import "testing"

func TestFunctionSeeds(t *testing.T) {
	s := runSeeds(t, "whole-functions", 8, RunFunctionsSeed)
	s.require(1, "counts of commands", "counts of queries", "commands with a line")
}
