// Package behaviour has the tests that use a whole scripting.Machine: they apply entries, ask
// queries, and compare results, prices, digests and snapshots. It has no other code, and so decides
// no replicated result.
//
// The tests see only what package scripting exports and what Machine.Tap gives, so they stay as
// they are when code moves between the parts of the machine. A test of something private belongs
// beside that code. Scripts and recorded logs are in scripting/testdata.
//
// Read first: helpers_test.go, whose type living is a machine with its log.
package behaviour
