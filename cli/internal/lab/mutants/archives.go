package main

// archives breaks what the product says of its scheduled backups.
var archives = []Mutant{
	{
		Name: "archives: a recovery is advised first although the archive reaches further",
		File: "transport/api/diagnose/reach.go", Package: "transport/api/diagnose",
		Test: "TestRestoreComesFirstIfTheArchiveReachesFurther",
		Old:  "case isLonger || isLater:",
		New:  "case isLonger && isLater:",
	}, {
		Name: "archives: a restarted node forgets the last backup",
		File: "persist/archive/lost.go", Package: "persist/archive",
		Test: "TestLostBackupIsReportedAcrossRestartsUntilItIsBack",
		Old:  "s.memory.set(n)\n",
		New:  "s.memory.set(Note{Group: n.Group})\n",
	},
}
