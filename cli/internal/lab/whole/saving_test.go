package whole

import "testing"

func TestSavingSeeds(t *testing.T) {
	runSeeds(t, "whole-backups", 4, RunSavingSeed).require(1, "restored writes")
}
