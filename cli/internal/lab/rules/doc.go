// Package rules holds a cluster to the rules above the core, which are listed below. A Workload
// runs clients of all protocols and an operator against the cluster, and records what they see. One
// checker for each rule then compares that History with the Truth about the faults.
//
// The package injects no faults and starts no node. Package faults does that in virtual time, and
// command chaos with real processes:
//
//	w, err := rules.Start(config, truth) // the nodes run Script(1)
//	w.Tell(truth)                        // before each fault, and before it is healed
//	verdicts := w.Finish().Check()       // after all is healed
//
// StartNamed does the same for a machine other than the default one, with its outside calls.
//
// Read next: truth.go, history.go, and a rule such as rule4_ready.go.
//
// # The rules above the core
//
//  1. A request means what its sender wrote. Named arguments travel as names, and the script that
//     runs the call binds them (before language version 7, the API binds those of commands). All
//     APIs and the command line share one JSON reader. A URL is understood in full or refused, and
//     no answer may be cached.
//  2. A successful backup holds every write acknowledged before it began, unless --from names a
//     node. An empty entry is committed first, and the saved state must include it. Within a
//     history, the newest backup is the one with the highest index. Scheduled backups that stall
//     are reported.
//  3. A stream has a position from its first message on, and reports every gap as lost. One
//     watcher, api.Streams, serves all protocols. It sends alive only after a linearizable query
//     has found nothing newer. If that query takes 5 s, it ends the stream. On a node that is
//     ready but busy, it waits a minute. Without faults, it delivers a write within half a second.
//     From feature level 3, a position of another history also gets lost. Changes of keys are not
//     replicated, so gateways and raft-client watch ask all nodes to keep them.
//  4. Ready means that reads and writes at this node would succeed. A follower asks its leader for
//     a read index once per election timeout, and every replica measures how long its entries take
//     to be applied. /livez depends only on the event loop.
//  5. Only an up-to-date node issues a final refusal that depends on replicated state. Before the
//     guard passes on a 400, 401, 403 or 404 that comes from neither a committed entry nor a
//     linearizable query, it catches up with the leader and checks again. A node that cannot catch
//     up tells the client to retry.
//  6. Clients follow the cluster. From feature level 3, the membership includes each node's client
//     address. A Go client that reads a status connects to the members it lacks, and checks their
//     id and history. Gateways and watches read the status regularly, so they survive the
//     replacement of every node.
//  7. nothing is wrong is true, and a finding names the real cause. Followers contact each other
//     twice a second, so links that only the next election or a named machine needs are checked
//     too. Voters report their clocks, and a leader whose clock is more than 5 s from the
//     majority's time uses that time for the log. Nodes before 0.3 do not compare clocks.
//  8. Requests that last keep their promise across faults. One command runs under a lock at a
//     time, a command that waits runs once or not at all, and an import applies each row once.
//  9. Damage to one replica costs that replica only. The node closes a named machine's replica
//     whose snapshot or entries are damaged, and keeps its other votes. Once the other replicas
//     have committed a new entry without it, the node deletes it and fetches it again under a new
//     disk id; until then it is kept. Damage to default, or that cannot be tied to one machine,
//     stops the node.
//  10. A backup of the cluster is whole, or says what it lacks. Its file holds every machine
//     that existed while it ran, each as rule 2 demands. Each machine is consistent by itself;
//     they are not from the same instant. A restore returns names, numbers of replicas and grants.
//     It changes no existing machine and names each one that it creates. It can be repeated,
//     because a machine's history names its backup.
//  11. A machine cannot take the disk from the others. A node keeps a reserve. Before that is
//     reached, the leader refuses the growth of the machines that use the space, and names
//     machine, node and remedy. Small machines, reads, elections and deletions go on. Nodes report
//     their free space to each other; Apply never consults it. The leader puts its judgement
//     before the data of an entry, as a session.Bound, after all other checks. From feature level
//     6 on, that holds until the next one, or until the term ends.
//  12. A full disk has a way out by commands alone: delete keys, drop or move a machine, add a
//     node. For a disk that another program fills, a node has set space aside. One that cannot
//     even start opens its client port and says why.
//  13. A machine does not grow beyond its size limit. The limit is replicated state, and the size
//     depends only on the contents, so every replica refuses the same commands. A refused command
//     leaves no trace. Commands that do not grow the state always fit.
//  14. No operator's command ends a node, whatever goes on meanwhile.
//  15. Placement uses what the cluster knows: drains, zones, and the free space and services that
//     it asks the nodes for. It waits for a node that runs but is not yet in the machine
//     directory, or still listed as down. From feature level 4, a move that cannot end holds up no
//     other, and a node deletes a replica that its machine no longer counts.
//  16. The server refuses to give up a node that is not lost. A recovery of a named machine, or a
//     forced removal that takes a machine's majority, fails while any member reaches such a node.
//     A node that has heard of its removal records it, and never leads or serves a machine again.
//  17. Every machine follows the cluster's feature level, and is never ahead of it. A named
//     machine begins at level 3, and its leader raises it to the level that default has committed.
//     Data below core.ServedLevel takes no command until the nodes have raised it, which a
//     majority does by itself. cluster upgrade succeeds only once all machines have committed the
//     level. An interrupted upgrade finishes by itself.
//  18. machine set --replicas loses no write, and succeeds only once the machine has that many
//     voters.
//  19. There is no alarm without a fault. A healthy cluster, however busy, has no finding and logs
//     no error. why --data runs the same checks as a node's start.
//  20. A node that could not be asked is not called down. why first classifies each error: no
//     answer, access denied, a certificate, TLS on one side only, or no room. While a node that
//     may run has not been asked, it says so, and advises nothing that gives up data.
//  21. A remedy that gives up data names it, and applies only under a condition that the operator
//     confirms. A data directory may be deleted only once each of its machines has a leader and a
//     majority elsewhere. No remedy starts a node on an empty directory without --join.
//  22. Statistics count each call once, and nothing is wrong covers the script. Each interpreter
//     counts without a lock, and passes its counts to the replica after a batch. A report takes
//     commands from one replica and queries from all. Crashes of commands are dated by the log and
//     tied to the installed script, so an election does not hide them and a replay does not revive
//     them. The leader keeps the attempts of each outside call.
//  23. No user can use up the keys, sessions, timers or outside calls. The user who holds most is
//     the first to be refused a new key, timer or outside call, and the first to lose sessions. A
//     user may hold 7/8 × limit × (8 × free ÷ limit)² of a table (access.IsWithinShare). No key is
//     dropped early, and keys_full says when there will be room. A route counts for its visitor or
//     webhook, whose name takes the place of the claims in the stamp of @node. A timer or an
//     outside call stores its account, and passes it on to its command. Both need feature level 5.
//     A snapshot stores neither the accounts nor the rule. The accounts follow from the contents
//     of the tables, and the rule from the feature level of the last applied membership. The
//     leader enforces two things before it proposes (session.Keeper): limits that depend on the
//     node, and the shares of keys and sessions below feature level 4. Of the keys of a node, a
//     user has a share in each machine, against which its keys in other machines count 1/16.
//  24. Users have shares of the queues and buffers that requests fill. There is one rule,
//     core.ExceedsShare: a user may hold limit/512, or 6 × (7/8 × limit − used). So a user who is
//     alone gets 3/4, and whoever holds most is refused first. A request counts until it is
//     answered. The guard also counts the steps and bytes of calls as time: no user has much of it
//     in the log at once, and an end user gets 1/16 beside others. A user is not charged for polls
//     without news, nor for dead connections. A refusal that will last says for how long.
//  25. What is private stays so. The machine filters @ topics out of every query of an end user,
//     so no API has to. A failed outside call is described by the type of its error, never by its
//     text, and the leader redacts the service's address in an error page before it proposes the
//     answer.
//  26. Nothing that can pass ends an EventSource, and a valid token is soon accepted. Once its
//     issuer answers, that takes at most 30 s and two fetches of the keys. The refusal of a
//     signature is final only after a fetch that began after the node first saw the token.
package rules
