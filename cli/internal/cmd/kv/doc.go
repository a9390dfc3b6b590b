// Package kv has the commands of the built-in key-value machine: put, get, del, keys and txn. The
// command lock is in the folder of that name, and package keyvalue has what all share.
package kv
