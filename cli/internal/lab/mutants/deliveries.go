package main

// deliveries are the mutants of routes within the machine.
var deliveries = []Mutant{
	{
		Name: "the id of a delivery is kept after a failure", File: "scripting/apply.go",
		Old: "\tresult := m.state.JudgeMemory(m.answer(e, o))\n",
		New: "\tresult := m.state.JudgeMemory(m.answer(e, o))\n" +
			"\tif o.route.RouteSpec != nil {\n\t\tmark = m.state.Space.Mark()\n\t}\n",
		Violates: "no delivery is lost",
	}, {
		Name: "the id of a delivery is not stored", File: "scripting/internal/script/routes.go",
		Old: "\td.add(id)\n", New: "",
		Violates: "a delivery is applied once",
	}, {
		Name: "the id of a delivery is lost with its webhook",
		File: "scripting/internal/script/deliveries.go",
		Old:  `r.Shape() + "`, New: `r.Webhook + "`,
		Violates: "a delivery is applied once",
	}, {
		Name: "a delivery for other routes is not refused", File: "scripting/internal/script/routes.go",
		Old: " || table != s.Routes.Table.Hash():", New: ` || table == "":`,
		Violates: "a request runs only under the routes that have matched it",
	},
}
