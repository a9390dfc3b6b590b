package main

const gateFile = "transport/api/diagnose/gate.go"

// gate breaks the gate that a planned stop of a voter waits for.
var gate = []Mutant{
	{
		Name: "gate: an upgrade stops a node while another is lost",
		File: gateFile, Package: "transport/api/diagnose", Test: "TestUpgradeWaitsForAGateThatCanPass",
		Old: " || s.Act == actUpdate", New: "",
	}, {
		Name: "gate: cluster status passes while a machine tolerates no failure",
		File: "cli/internal/cmd/cluster/inspect/status.go", Package: "cli/internal/cmd/cluster/inspect",
		Test: "TestMachineThatShouldTolerateAFailureDecidesTheExitCode",
		Old:  "!s.Healthy || len(s.Fragile) > 0", New: "!s.Healthy",
	},
}
