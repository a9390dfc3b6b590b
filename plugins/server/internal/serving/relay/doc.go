// Package relay passes requests from a node without a usable replica of a group to one that has
// one. They are checked already: the receiver trusts them as it trusts every message of a peer.
//
// The transport may lose, repeat, delay and reorder messages. So a node first opens a session with
// the other, which has a reliable channel in each direction (channel.go). The serving node draws
// the number of the session and accepts no piece for one that it does not have. It therefore
// carries out no request twice, even if either node restarts. When a session breaks, a command that
// was sent has an unknown outcome; all other requests go to the next replica (route.go).
//
// The asking node sends core.MsgRelay, the serving node core.MsgRelayReply. Their Group is always
// core.DefaultGroup, and the first byte of Data is their type:
//
//	type       Token    Round             Offset            rest of Data
//	1 hello             a random number
//	2 welcome  session  that of hello
//	3 piece    session  pieces received   number, from 1    chunks of frames (frames.go)
//	4 ack      session  pieces received
//	5 ping     session  pieces received                     (is answered by ack)
//	6 unknown  session                                      (there is no such session)
//
// One goroutine owns all sessions. Everything else reaches it through a mailbox.
package relay
