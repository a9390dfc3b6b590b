// Package grpc (not meant for users) carries messages between nodes over gRPC: one connection and
// one stream per direction and pair of nodes, shared by all groups. internal/peerpb has the
// protocol, with a field for each field of core.Message, so that any gRPC tool can decode it. An
// address is host:port. Package link implements the connections, their limits and the checks; this
// package the encoding.
//
// A packet is checked against codec.Limits before it is decoded: gRPC checks its length, and
// packetCodec counts its messages and entries, so that a small packet cannot allocate much memory.
package grpc
