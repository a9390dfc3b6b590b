// Package try has the commands that try a script without a cluster: check, test, run and profile.
package try
