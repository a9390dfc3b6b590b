// Package deploys checks the rules of docs/reference/migrations.md. It has only tests.
//
// An operator pushes, rolls back, signs tenants up and restores them through the real commands, in
// an order that a seed draws. The machines are real, and the cluster around them is a fake. A model
// knows what the users have written, and so which rows each machine must have and which commands
// must be refused. make sim-deploys runs more seeds.
//
// Read next: model_test.go for the rules, releases_test.go for the scripts, and steps_test.go.
package deploys
