// Package tcp carries messages between nodes over TCP, or TLS: one connection per direction and
// pair of nodes, shared by all groups, in the frames of transport/codec. An address is host:port.
// Package link implements the connections, their limits and the checks; this package the encoding.
//
// The dialler sends a hello, the other side replies with an answer:
//
//	hello   0  magic        8 bytes  "tidelock"
//	        8  version      2        big endian, as all below
//	       10  flags        1        1: an identity follows, 2: a probe
//	       11  zero         5
//	       16  cluster      8
//	       24  from         8        node id of the dialler
//	       32  to           8        node id that it expects
//	       40  incarnation  8        random, for each start of a node
//
//	answer  0  magic        8
//	        8  version      2        of the side that answers
//	       10  status       2        0: accepted, else the reason; see link.Status
//	       12  flags        1        1: requests the identity
//	       13  zero         3
//	       16  cluster      8
//	       24  node         8        that answers
//	       32  incarnation  8
//
// If both sides have set flag 1, and the answer accepts, the dialler sends its identity, and the
// other side replies with a verdict:
//
//	identity  0  history     8        of the log; zero here as below: unknown
//	          8  after       8        the history that this one continues
//	         16  disk        8
//	         24  run         4        incremented at every start on this disk
//	         28  before      4        the previous run
//	         32  heard disk  8        the newest run of the other node known to this one
//	         40  heard run   4
//	         44  machine     4        core.MachineIDOf its name
//
//	verdict   0  status      2        as in the answer
//	          2  zero        6
//	          8  identity   48        of the side that answers
//
// Then the dialler sends frames. Empty frames are keep-alives, to which the other side replies with
// one byte.
package tcp
