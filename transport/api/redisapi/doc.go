// Package redisapi (not meant for users) serves clients of Redis, in RESP 2 and 3. The commands and
// queries of any Lua machine are Redis commands. The data types of Redis are not here, but in the
// machine redis.
//
// A connection collects the calls that have arrived and submits them as one batch
// (scripting/value/batch), in a session. It has one batch in flight at a time, so its calls keep
// their order when a batch is repeated after an election.
//
// Start with conn.go, then read pipeline.go and session.go. commands.go lists what the API answers
// by itself. Subscriptions, blocked commands and tracking share the streams of feed.go.
// count.go counts the subscribers of all nodes, and pop.go keeps pops from losing elements.
// Blocked commands wait in the machine (ticket.go) or, if it cannot serve them, here (block.go).
// docs/clients/redis.md is the manual.
package redisapi

// The reasons for the differences from Redis that docs/clients/redis.md lists:
//
//   - Nothing is evicted, because an acknowledged write must stay.
//   - Fields and members are in byte order, and scripts lack some functions, because all replicas
//     must compute the same result.
//   - SWAPDB and SCAN depend on other databases, because all databases share one map.
//   - Long members are sorted when read, because they are stored under their start and a hash.
//   - The script cache is replicated, so that EVALSHA survives an election. EVAL_RO cannot add to
//     it, because queries are not in the log.
//   - XREAD is a command, because only commands can wait.
//   - What a blocked client is served is returned unless its server claims it, because the machine
//     cannot see that a client has left.
//   - Messages are events. Each server announces its subscriber counts through the log, when they
//     change and every 5 s. A subscriber that would miss messages is disconnected.
//   - WATCH records deletions in 65,536 slots, so keys can collide: about once in 10,000 if 1000
//     other keys are deleted or given an expiry meanwhile, and after a flush of over 10,000 keys.
//   - A transaction whose reply is too large is aborted, because it must not delete what it cannot
//     return.
//
// These differences are too small for the manual:
//
//   - WAIT answers at once. CONFIG SET accepts save and the limits of encodings, without effect.
//   - A connection whose first line is an inline command such as GET /a is taken for HTTP.
//   - SPOP of 1000 or more takes members that are adjacent in the order of their hashes.
//   - Trimming with ~ removes blocks of 100 entries or about 4 KiB, so lengths may differ.
//   - Changes of consumer groups count for WATCH and tracking. Tracking ignores NOLOOP.
//   - Blocked clients are also served when a STORE replaces a key of another type.
//   - In a script, results nest at most 28 deep, redis.set_repl takes only REPL_ALL, and only the
//     flag no-writes has an effect. A script cannot call INFO, PUBSUB, SPUBLISH, SUBSTR or
//     redis.acl_check_cmd.
//   - Keyspace notifications refuse the class m, and e has no events. A key has no __keyspace@
//     message if the channel would exceed 256 bytes, and no message at all if it exceeds 4 KiB.
