// Package codec encodes messages as msgpack in frames with a length prefix. It is not a general
// msgpack codec: it encodes only core.Message, without reflection and with few allocations. A
// transport over byte streams uses Batch and Reader; one of messages uses Limits.AppendFrame and
// Limits.DecodeFrame.
//
// A stream is a sequence of frames:
//
//	0  length    4 bytes, big endian: of the payload, ≤ Limits.MaxFrameBytes
//	4  checksum  4 bytes, big endian: CRC32C of the payload
//	8  payload   one msgpack value
//
// The TCP checksum misses one damaged segment in 65,536, and a damaged entry would make replicas
// differ permanently. Hence the CRC32C.
//
// The payload is an array: the number of entries in all its messages, then the messages. The writer
// encodes both numbers in their widest form (0xdd, 0xce), the reader accepts any. A frame without
// messages is a keep-alive.
//
//	[entries, message, message, …]
//
// A message is an array, too. Each bit of the mask stands for an optional field. The fields whose
// bit is set follow in the order of the bits; the others are zero. Positions are pairs, snapshots
// are core.SnapshotMeta in its canonical encoding.
//
//	[kind, mask, group, from, to, term, value, …]
//
//	bit 0  log      [term, index]     bit 6   reject    no value
//	bit 1  commit   uint              bit 7   data      bin
//	bit 2  round    uint              bit 8   offset    uint < 2^63
//	bit 3  entries  [see below]       bit 9   snapshot  bin
//	bit 4  hint     [term, index]     bit 10  force     no value
//	bit 5  token    uint
//
// Entries are one flat array with three elements for each. Indexes are not encoded: they ascend by
// one from the message's log position. A term is encoded only where it changes.
//
//	[head, time, data,  head, time, data,  …]
//
//	head  kind, or [kind, difference to the previous term; at first to that of the log position]
//	time  int, difference to the previous entry; at first to zero
//	data  bin
//
// The reader checks every length and count against Limits before use. It accepts every message that
// Batch accepts: Batch refuses unknown kinds and gaps between entries, too. Empty and nil slices
// have the same encoding and are decoded as nil.
package codec
