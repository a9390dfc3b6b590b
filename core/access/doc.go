// Package access defines who may do what: users, their secrets, roles and quotas, and the audit
// trail. All of it is replicated state, which core/session keeps beside the sessions. A program
// manages users by sending a Request with a Change, as in the example.
//
// The node that receives a request checks it against its Policy. It prefixes a command with a
// Stamp, with the user and the index of that policy. When the entry is applied, every replica
// refuses it if the user has lost a right or a secret since then, so that a change takes effect at
// one index.
//
// The policy is in core.DefaultGroup. The groups of other machines have a Floor instead: they
// refuse every command that was checked before the last change that revoked a right.
//
// Start with rules.go for the roles, then read policy.go and change.go; strict.go has what end
// users get. docs/operate/access.md is the manual.
package access
