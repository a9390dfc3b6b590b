package whole

import "testing"

func TestTasksSeeds(t *testing.T) {
	s := runSeeds(t, "whole-tasks", 8, RunTasksSeed)
	s.require(8, "holders", "wake-ups", "stopped imports")
}

func TestSettingsSeeds(t *testing.T) {
	s := runSeeds(t, "whole-settings", 8, RunSettingsSeed)
	s.require(8, "refusals", "commands", "upgraded machines")
}
