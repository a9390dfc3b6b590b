package main

// requests breaks rules 1 and 5 of package rules: what a request means, and who refuses.
var requests = []Mutant{
	{
		Name: "a script in an older language has names bound by an outdated description",
		File: "transport/api/httpapi/bind.go",
		Old:  "if b.isNamed && (isQuery || !hasText(c)) || mayBeOld && isKnown {",
		New:  "if !hasText(c) || mayBeOld || isKnown {",
		Test: "TestOutdatedDescriptionBindsNothing", Package: "transport/api/httpapi",
	}, {
		Name: "a command with names runs in a language that earlier nodes have",
		File: "scripting/reserved_table.go",
		Old:  "Language >= byname.CommandsFrom }",
		New:  "Language > 0 }",
		Test: "TestNamedCommandIsUnknownToEarlierLanguages", Package: behaviour,
	}, {
		Name: "JSON without a value becomes a string", File: "scripting/value/jsonvalue/literal.go",
		Old:  "if utf8.Valid(word) && (",
		New:  "if !utf8.Valid(word) && (",
		Test: "TestJSONIsAValueOrRefused", Package: "transport/api/redisapi",
	}, {
		Name: "the prefix of a stream is cleaned like a path", File: "transport/api/httpapi/url.go",
		Old:  "r.URL = &u",
		New:  "_ = u",
		Test: "TestPrefixOfAStreamIsTakenWhole", Package: "transport/api/httpapi",
	}, {
		Name: "answers may be cached", File: "transport/api/httpapi/guard.go",
		Old:  `"no-store"`,
		New:  `"private"`,
		Test: "TestNoAnswerMayBeCached", Package: "transport/api/httpapi",
	}, {
		Name:    "the refusal of a leader with an older script is final",
		File:    "plugins/server/internal/serving/guard/refusal.go",
		Old:     "return m.Admit(command) == nil",
		New:     "return m.Admit(command) != nil",
		Test:    "TestRefusalOfALeaderWithAnOlderScriptIsNotFinal",
		Package: "plugins/server/internal/serving/guard",
	},
}
