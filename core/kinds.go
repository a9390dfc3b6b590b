package core

// RequestKind is the kind of a client's request.
type RequestKind uint8

// The kinds of request. Each has a row in the table kinds.
const (
	RequestCommand RequestKind = 1 // change the state, through the log
	RequestQuery   RequestKind = 2 // read the state
	// RequestResync replaces the state of the replica by a snapshot from the leader. It is answered
	// when the new state was compared with that of the others. It can be repeated safely.
	RequestResync RequestKind = 3
	// RequestChange changes the membership. Data is a Change in JSON, the reply a ChangeReport. It
	// is answered when the change is committed and the membership is not joint. A node that joins
	// may become a voter later, once it has caught up.
	RequestChange RequestKind = 4
	// RequestTransfer transfers leadership. Data is a Transfer in JSON. It is answered when the
	// node leads, by a Transfer that names it, or by a Failure if it does not take over in time.
	RequestTransfer RequestKind = 5
	// RequestSession opens or closes a session, or applies a command exactly once even if it is
	// repeated. Data begins with a session.Header (core/session).
	RequestSession RequestKind = 6
	// RequestBackup requests a piece of a copy of the node's state. Data is a BackupRequest in
	// JSON. The reply has at most MaxBackupPiece bytes, and none after the last piece. A Failure
	// ends the backup.
	RequestBackup RequestKind = 7
	// RequestProbe makes the leader commit an entry that changes nothing. An empty reply proves
	// that a majority stores entries and that the leader applies them. Reply.Index is the index of
	// the entry.
	RequestProbe RequestKind = 8
	// RequestLog requests entries of the node's log, or a piece of its snapshot. Data is a
	// LogRequest in JSON, the reply a LogPage or the piece.
	RequestLog RequestKind = 9
	// RequestAdmit tells a node without a leader that a voter without a voting disk has never had
	// one. The node then counts the vote of the given disk. Data is an Admission in JSON, the reply
	// is empty.
	RequestAdmit RequestKind = 10
	// RequestKeyed applies a command unless one with the same key was applied within the hour. Data
	// begins with a CommandKey. It differs from RequestSession because leaders of version 0.1 must
	// refuse it: they would append it to the log.
	RequestKeyed RequestKind = 11
	// RequestAccess reads or changes users and their rights. Data is an access.Request in JSON
	// (core/access).
	RequestAccess RequestKind = 12
	// RequestStamped appends an entry that names its user. Data begins with an access.Stamp. Only
	// nodes make such requests, from those of clients whose credentials they have checked.
	RequestStamped RequestKind = 13
	// RequestDirectory lists, creates, drops or moves the machines of a cluster. Data is a
	// directory.Request in JSON (core/directory).
	RequestDirectory RequestKind = 14
)

// effect is the most that requests of a kind can change, in ascending order.
type effect uint8

const (
	readOnly   effect = 1 + iota // nothing
	emptyEntry                   // the log, by an entry that changes no state
	idempotent                   // state; a second copy of the request changes nothing more
	cumulative                   // state, with each copy of the request
)

// recipient is what carries out the requests of a kind.
type recipient uint8

const (
	forMachine recipient = 1 + iota // the machine of the group
	forLeader                       // the leader of the group
	forReplica                      // the replica that receives the request
	forCluster                      // the default group, whichever group the request names
)

// kinds has the properties of each RequestKind. It has a zero row for every other value.
var kinds = [256]struct {
	effect    effect
	recipient recipient
}{
	RequestCommand:   {cumulative, forMachine},
	RequestQuery:     {readOnly, forMachine},
	RequestResync:    {idempotent, forReplica},
	RequestChange:    {cumulative, forLeader},
	RequestTransfer:  {cumulative, forLeader},
	RequestSession:   {idempotent, forMachine},
	RequestBackup:    {readOnly, forReplica},
	RequestProbe:     {emptyEntry, forLeader},
	RequestLog:       {readOnly, forReplica},
	RequestAdmit:     {idempotent, forReplica},
	RequestKeyed:     {idempotent, forMachine},
	RequestAccess:    {cumulative, forCluster},
	RequestStamped:   {cumulative, forLeader},
	RequestDirectory: {cumulative, forCluster},
}

// Valid reports whether this version knows the kind.
func (k RequestKind) Valid() bool { return kinds[k].effect != 0 }

// IsCommand reports whether a client's request of this kind is for the machine and goes through the
// log: alone, in a session or with a key. Clients send no RequestStamped.
func (k RequestKind) IsCommand() bool { return kinds[k].recipient == forMachine && !k.IsReadOnly() }

// IsReadOnly reports whether a request of this kind writes nothing, not even an entry.
func (k RequestKind) IsReadOnly() bool { return kinds[k].effect == readOnly }

// IsHarmless reports whether a request of this kind changes no state, so that it does not matter
// whether it was carried out. That holds for the read-only kinds, and for RequestProbe.
func (k RequestKind) IsHarmless() bool { return k.Valid() && kinds[k].effect <= emptyEntry }

// IsIdempotent reports whether every request of this kind can be sent again after an unknown
// outcome.
func (k RequestKind) IsIdempotent() bool { return k.Valid() && kinds[k].effect <= idempotent }

// IsForReplica reports whether a request of this kind is about the replica that receives it, and is
// not forwarded to the leader.
func (k RequestKind) IsForReplica() bool { return kinds[k].recipient == forReplica }

// IsForCluster reports whether the default group answers a request of this kind, whichever group
// the request names.
func (k RequestKind) IsForCluster() bool { return kinds[k].recipient == forCluster }
