// Package transporttest is the conformance suite for implementations of core.Transport. The test of
// a registered transport is one call, which runs the same checks as "tidelock plugins verify":
//
//	transporttest.Plugin("name", nil).Run(t)
//
// Each Check has the rule of core/transport.go that it enforces, and prints it when it fails.
// A Suite with an Open of your own leaves out OptionChecks, those of TLS, identities and
// silent networks.
//
// A transport over package link keeps the rules below by itself. They are for one that declares its
// own options, or carries single messages. The names in parentheses are the checks.
//
// # Options
//
// The checks run all nodes in one process. Each node gets a free 127.0.0.1:PORT as Env.Listen,
// which the transport may treat as a mere name. The checks set options of these names:
//
//   - "tls.cert", "tls.key" and "tls.ca" name PEM files. A real node sets them from
//     --transport.tls.cert and so on. The certificate of node 3 has the DNS name node-3.
//     secure.Load reads the files, and secure.Verify checks the node of a certificate. A node must
//     exchange no message with a peer that has no certificate, one of another CA, or that of
//     another node (TLS).
//   - "broker" is a TCP HOST:PORT, or a URL with one. The checks replace the address with a relay
//     that falls silent or closes its connections. A transport that listens on Env.Listen by TCP or
//     UDP does not need this option.
//   - "handshake-timeout", "write-timeout" and "idle-timeout" are optional. If a transport has all
//     three, the checks set 1 s or 1 h. Otherwise its own limits must expire within the 20 s that a
//     check waits.
//
// A cluster can change to the transport by one restart of each node if the options have the method
// DialsOnly(), and the plugin passes on DialOnly, Spares and Incarnation of its plugins.Env. That
// never works for a transport that sets link.Config.Verify.
//
// # Encoding
//
// Package codec carries every field of a message, and has a checksum:
//
//	frame, err := codec.Limits{}.AppendFrame(nil, msgs[i:i+1]) // an error: drop this message only
//	msgs, _, err := codec.Limits{}.DecodeFrame(nil, frame)     // msgs point into frame
//
// # Sending
//
// Raft tolerates lost, repeated and reordered messages. But between two connected nodes whose
// queues are not full, the checks require each message exactly once and in order.
//
//   - Send never blocks. It is called from several goroutines, also from within Deliver
//     (NeverBlocks, Concurrent, Duplex).
//   - Give each address a queue, keep its order, and drop what does not fit. A queue must take a
//     burst of 2,000 messages or of 8 MiB. With the buffers of libraries, it may hold 128 MiB
//     (Order, Bounded, SlowPeer, ManyPeers).
//   - Copy or encode the slice before Send returns. Never change what a message points to, and do
//     not reuse a frame whose messages you have delivered (CallersSlice, ReadOnlyForEver).
//   - Carry frames of up to 8 MiB: raise the broker's limit, or split them. You may drop a larger
//     message, but not the messages after it (Faithful, Big).
//   - Call Inbox.Unreachable(to) whenever messages are lost because the peer or the broker is
//     closed or silent. A successful publish proves nothing, so have the peer acknowledge within a
//     time limit. Reconnect, and keep trying later messages (Unreachable, Reconnect, SilentPeer,
//     SilentNetwork).
//
// # Receiving
//
//   - Pass messages to Inbox.Deliver, which returns how many it has taken. Drop the rest
//     (FullInbox).
//   - Put all 64 bits of Env.Cluster into the topic or packet, and Env.Node as the sender. Drop a
//     message if it is from another cluster, if its To is not Env.Node, or if its From is not its
//     sender (ForeignCluster, WrongNode, Impostor).
//   - A node restarts with the same id and address. After a message of the new process, deliver
//     none of the old process. So do not use a topic that retains messages (Reborn).
//
// # Verifying peers
//
// Unless Env.Verifier is nil, nodes exchange their identities (Identities, RefusedPeer):
//
//  1. The sender sends Identity(to) with all its fields, for example as JSON.
//  2. The receiver calls VerifyPeer(from, identity, nil) before the first message of a peer, and
//     whenever the identity changes. After an error it delivers nothing, and verifies again for the
//     next packet.
//  3. If the error matches core.ErrOtherHistory, ErrSetBack, ErrRunsTwice or ErrOtherMachine, the
//     receiver tells the sender which, with its own Identity. The sender calls Refused(by,
//     identity, reason) with that error, and then Unreachable.
//
// To detect a running copy of a peer, pass VerifyPeer a function in place of nil; see
// core.PeerVerifier.
//
// # Closing
//
// Close interrupts whatever waits, even a write to a silent broker, so close the socket first if
// your library would flush (CloseInterrupts). After Close has returned, no call of the inbox runs,
// Send does nothing, and a second Close returns core.ErrClosed (CloseIsFinal, SendAfterClose,
// CloseTwice).
package transporttest
