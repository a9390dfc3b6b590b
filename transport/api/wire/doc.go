// Package wire (not meant for users) implements the protocol between clients and a node's native
// API: frames of msgpack over a full-duplex byte stream. It defines the formats, their bounded
// decoders and a frame reader; it opens no connection. transport/api/native is the server,
// transport/client the client.
//
// # Handshake
//
// The client speaks first. All numbers of the handshake and of frame headers are big endian.
//
//	client ─> server, 16 bytes                 server ─> client, 36 bytes
//	0   magic     4  "TLK" 0xA1                0   magic     4  "TLK" 0xA1
//	4   version   4  that it requests          4   version   4  that the server speaks
//	8   cluster   8  zero: any                 8   cluster   8
//	                                           16  node      8
//	                                           24  request   4  limit of a request's data, bytes
//	                                           28  window    4  limit of requests in flight
//	                                           32  refusal   4  zero: welcome
//
// After a refusal the server closes the connection. In version 2, a welcome is followed by an
// Origin, which names the server's history and cluster:
//
//	36  length    4       of the rest, ≤ 4 KiB
//	40  origin    length  JSON: {"history":"0f…","after":"9a…","from":17,"cluster":"production"}
//
// The versions are 2 to 4. A server refuses any other, and its welcome then has version 2.
//
// # Another machine
//
// Version 3 is version 2 for a machine other than the default. After the welcome the client sends a
// Binding, and only then does the server send the Origin:
//
//	0   wait      2       how long the server may look for the machine, in ms
//	2   length    1       not zero
//	3   machine   length  its name
//
// The history in the Origin is that of the machine, and group 1 means its group. If the Origin has
// a refusal, the server closes the connection. It also closes it when the machine is dropped or
// replaced.
//
// # Many machines
//
// In version 4, one connection has a channel for each machine: see VersionChannels.
//
// # Frames
//
// After the handshake, both sides send frames. Each holds one message:
//
//	0   length    4        of the payload, ≤ the limit of the direction
//	4   payload   length   one msgpack array
//
// A request is an array of 6, 8, 9 or 10, a reply an array of 8:
//
//	id       uint   the client's number for it;     id       uint   as asked; zero: about the
//	                never zero, unique in flight                    connection, see below
//	op       uint   1 command 2 query 3 status      outcome  uint   see Outcome
//	                4 resync 5 change 6 transfer
//	                7 session, data: core/session
//	                8 backup 9 probe 10 log
//	                11 admit 12 keyed 13 access
//	                14 cancel 15 directory
//	group    uint                                   leader   uint   node id; zero: unknown
//	level    uint   1 linearizable 2 stale          api      str    the leader's API address
//	                3 lease 4 bounded;              index    uint   of the entry, or applied
//	                0 if not a query
//	flags    uint   bit 0: local                    code     str    of a failure
//	data     bin    in the machine's encoding;      message  str    of a failure or an error
//	                change: JSON, core.Change;      value    bin    the result:
//	                transfer: JSON, core.Transfer           in the machine's encoding;
//	                backup: JSON, core.BackupRequest;
//	                log: JSON, core.LogRequest              log: JSON, core.LogPage
//	least    uint   for a query: applied is to be           status: JSON, core.NodeStatus;
//	                at least this; or missing               change: JSON, core.ChangeReport;
//	stale    uint   for level 4: how old the                transfer: JSON, core.Transfer
//	                answer may be, in ns; or missing
//	from     bin    see EncodeCredentials and
//	                slots.go; missing:
//	                the certificate of the connection
//	trace    bin    see trace.go; or missing. Before
//	                it, an empty from is a missing one
//
// If access control refuses a status request, the failure has the public part of the status as its
// value. With OutcomeBusy, index is the time in ms before which the request would be refused again;
// zero: unknown.
//
// A client may have as many requests in flight as the window allows; replies arrive in any order.
// Encoders write the shortest form of each number and length; decoders accept every form.
//
// # Cancelling a query
//
// A client that gives up a query sends a request with the same id and op 14, and never uses that id
// again. The server may then end the query early; it still replies to it.
//
// # A slow link
//
// While requests arrive slowly, the server sends a reply with ReceivingID about every SlowTime, so
// that the client can tell an upload from a dead node.
//
// # Another history
//
// In version 2, when the server's history changes, it sends a reply with id zero and outcome
// OutcomeOrigin before the first reply from the new history. Its value is an Origin.
//
// # The end
//
// The final reply of a server has id zero and outcome OutcomeClosed: requests without a reply were
// not carried out and will not be. After a protocol error of the client, the outcome is
// OutcomeInvalid, and message describes the error. If a connection ends without a final reply, the
// outcome of unanswered commands is unknown.
package wire
