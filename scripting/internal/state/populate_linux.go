package state

import "syscall"

// populateWrite is MADV_POPULATE_WRITE, of Linux 5.14.
const populateWrite = 23

// populate maps the pages of a new block with one system call, instead of a page fault for each.
func populate(block []byte) {
	_ = syscall.Madvise(block, populateWrite) // after an error, the faults map them
}
