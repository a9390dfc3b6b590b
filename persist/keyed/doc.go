// Package keyed implements core.Store on an ordered key-value map with atomic, durable batches.
// persist/bbolt and persist/pebble provide such maps.
//
// format.go defines the keys and values, write.go converts updates to changes of keys, pieces.go
// divides large ones, and read.go reads entries and checks their checksums. Nothing is cached: each
// read uses one View of the map.
package keyed
