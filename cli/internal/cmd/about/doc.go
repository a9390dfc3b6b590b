// Package about has the commands that describe the program itself: version, completion and man.
package about
