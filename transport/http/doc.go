// Package http (not meant for users) carries messages between nodes as JSON over HTTP, with the
// names of the Raft paper, so that they are readable with curl or in a proxy's log. It is the
// slowest transport. An address is host:port. Package link implements the connections, their limits
// and the checks; this package the encoding.
//
//	GET  /raft/hello            the handshake: a link.Answer
//	POST /raft/append_entries   {"term", "leader_id", "prev_log_index", "prev_log_term", "entries",
//	                            "leader_commit", …}
//	POST /raft/request_vote     {"term", "candidate_id", "last_log_index", "last_log_term", …}
//	POST /raft/message          any kind: {"kind", "term", "from", "log_index", …}
//
// A node uses the first two only until a batch has two requests, since each takes a round trip.
//
// A POST has one message or an array of messages; an empty array is a keep-alive. The response
// confirms the delivery only: Raft's replies are messages too, which the other node POSTs after its
// disk writes. So a connection never waits for a disk, and one that breaks loses only the requests
// in flight. The headers of each request identify its sender and receiver:
//
//	Tidelock-Version      1
//	Tidelock-Cluster      the id of the cluster, a number
//	Tidelock-From         node id of the sender
//	Tidelock-To           node id that it expects
//	Tidelock-Incarnation  a number that is random for each start of a node
//	Tidelock-Identity     the history, disk and incarnation of the sender: core.PeerIdentity in JSON
//	Tidelock-Ask          1: the hello is a probe
//	Tidelock-Checksum     CRC32C of the body in hex; nodes always send it
//
// Other clients may omit the last three. A refused request has status 403 and an answer with the
// reason. A node makes the handshake after it has connected, and sends messages on the same
// connection, which belongs to one node only.
package http
