// Package call has the commands that use the functions and rows of any machine: call, query, batch,
// watch and export.
package call
