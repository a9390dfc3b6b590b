// Package backup (not meant for users) implements the format of backup files: a snapshot of one
// group with all that is needed to create a new cluster from it, and checksums of all data.
//
// A file is written and read sequentially, so that a node can stream it before it knows the length.
// All integers are little endian.
//
//	0    magic      8   "tideback"
//	8    version    4   1, or 2 if a history is known, or 3 if the membership has a Level too,
//	                    or 4 for a machine other than core.DefaultMachine,
//	                    or 5 for any machine at core.LevelBackup5, or 6 at core.LevelBackup6,
//	                    or 7 at core.LevelBackup7, or 8 at core.LevelBackup8,
//	                    or 9 at core.LevelBackup9, or 10 at core.LevelBackup10,
//	                    or 11 from core.LevelBackup11 on
//	12   length     4   of the fields, at most 64 KiB
//	16   fields         cluster 8, node 8, group 8, taken 8 (Unix ns);
//	                    from version 2 on, core.History: id 8, not zero, after 8, from 8;
//	                    length 2 and bytes of the machine's name, the same of the program's version;
//	                    from version 4 on, the same of the name in the directory (from 5 on, it
//	                    may be empty);
//	                    from version 10 on, the same of the machine's plugin (it may be empty);
//	                    from version 6 on, the wanted number of replicas 1, or zero;
//	                    core.SnapshotMeta, in which size and checksum are zero
//	     sum        4   CRC-32C of all bytes before it
//	     blocks         of the body: all but the last have 65,536 bytes
//	       length   4   from 1 to 65,536
//	       sum      4   CRC-32C of the previous sum, the length and the bytes
//	       bytes
//	     end
//	       length   4   zero
//	       size     8   of the body
//	       checksum 8   CRC-64/ECMA of the body
//	       sum      4   CRC-32C of the previous sum and these 20 bytes
//
// Sums are chained, so that a lost, repeated or moved block is detected. The body is the snapshot
// of the group's state machine, including sessions. This package does not decode it.
package backup
