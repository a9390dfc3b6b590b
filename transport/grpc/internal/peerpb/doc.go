// Package peerpb is generated from peer.proto, which documents the messages. transport/grpc checks
// received packets against its limits before it decodes them into these types.
package peerpb
