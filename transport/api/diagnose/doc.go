// Package diagnose (not meant for users) requests the status of all nodes of a cluster, compares
// the answers, and returns findings: a cause, the evidence, and commands that help. It changes
// nothing. The commands status, cluster status and cluster why print its results, and the APIs
// serve them.
//
// Ask and Search return the answers of the nodes, NewView combines them, and View.Findings applies
// the rules, which rules.go lists. Each rule declares its causes; see causes.go.
//
// # Adding a finding
//
//  1. Write the rule: a function that reads a View and returns findings, each with at most three
//     remedies. Rarer cases belong in the manual.
//  2. Declare the cause above the rule, with declareCause. If it can follow from another, add it to
//     the table in follow.go.
//  3. List the rule in rules.go: in nodeRules, and also in machineRules if it checks each named
//     machine; or in surveyRules if it needs the replicas of all nodes.
//  4. Run go generate, which writes its row of the manual.
//  5. Test the rule here. Add its condition to cli/internal/lab/rules/rule7_findings.go, and to
//     cli/internal/lab/advice a fault and a claim, or a directed case.
//
// A new fact needs a field in core.NodeStatus, and for a named machine also in directory.Replica.
// The reason why a node cannot serve needs no rule: log it at level Error, or with the attribute
// "part" if it lasts, and cluster why repeats it.
package diagnose
