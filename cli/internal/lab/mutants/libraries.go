package main

// libraries breaks the checks that all replicas have the libraries of their script.
var libraries = []Mutant{
	{
		Name:    "libraries: a replica runs a library with another hash",
		File:    "scripting/internal/installed/links.go",
		Package: behaviour, Test: "TestReplicaWithoutLibraryStops",
		Old: "got != want.Hash {", New: "false {",
	}, {
		Name: "libraries: a replica without a library refuses the script",
		File: "scripting/libraries.go", Package: behaviour, Test: "TestReplicaWithoutLibraryStops",
		Old: "\tlinks, err := installed.Link(", New: "\tlinks, _ := installed.Link(",
	}, {
		Name: "libraries: the members are not asked before a rollback",
		File: "plugins/server/internal/groups/machines/libraries.go", Parts: "whole-libraries",
		Rule: "libraries",
		Old:  "list != nil || reserved.LoadsPrevious(command)", New: "list != nil",
	}, {
		Name: "libraries: the hashes of the members are not compared",
		File: "plugins/server/internal/groups/machines/libraries.go", Parts: "whole-libraries",
		Rule: "libraries",
		Old:  "case offer.Libraries[at].Hash != want.Hash:", New: "case false:",
	}, {
		Name: "libraries: a replica is placed on a node without its library",
		File: "plugins/server/internal/groups/placement/facts.go", Parts: "whole-library-moves",
		Old: "if !slices.Contains(n.Libraries, l) {", New: "if false {",
	}, {
		Name: "libraries: a new replica needs only the libraries of the running script",
		File: "scripting/reserved.go", Parts: "whole-library-moves",
		Old: "\tm.linked.add(a.Links().List())\n", New: "",
	},
}
