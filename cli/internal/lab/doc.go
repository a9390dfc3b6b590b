// Package lab has a folder for each tool that tests or measures whole clusters. No released program
// contains them. README.md says which tool answers which question.
package lab
