// Package readers tests the released data that only a Go program can open: that of machines and
// libraries in Go, and snapshots, commands and archives that programs have written without a node.
//
// The data is in ../testdata/released/COMMIT/program. Each test prints what it reads, and compares
// that with the file printed, whose values are those that the release has printed. The tests have
// the build tag released, and make released runs them.
package readers
