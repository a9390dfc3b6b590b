// Package kv has a folder for each command of the built-in key-value machine: put, get, del, keys,
// txn and lock. Package keyvalue has what they share.
package kv
