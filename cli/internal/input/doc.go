// Package input has the readers of what a user supplies: the words of a line (words), the rows of
// import and export (rowfile), and scripts (scriptfile).
package input
