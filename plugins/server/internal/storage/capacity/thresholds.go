package capacity

// Threshold is a fraction of a limit: of the memory of a node, its disk, or the reserve of that.
// Every comparison with one of these limits reads a row of the table below.
type Threshold int64

// all is the whole limit. Every denominator in the table divides it.
const all Threshold = 512 * 15

// Fractions of the memory limit, ascending.
const (
	// lastTrial replaces trial above Steady, where the trials have evidently added data.
	lastTrial = all / 512
	// trial is what commands that may be deletions can add to a full node before their effect shows.
	trial = all / 64
	// Resume lowers the ceiling after a refusal, or growth would resume with each freed buffer.
	Resume = all / 32
	// SmallDefault is the size up to which the default machine follows its leader on any node. That
	// machine tells the node to drop the others.
	SmallDefault = all / 32
	// result bounds the result of a call, so that it fits the budget of the clients with its reply.
	result = all / 16
	// reusableGaps is how much of the space of deleted rows counts as free. Rows of other lengths
	// cannot use that space.
	reusableGaps = all / 16
	// largeState is the size from which a short node hurries a snapshot, which keeps old rows alive.
	largeState = all / 16
	// requests is the memory that requests in progress may take without delaying commands.
	requests = all / 5
	// largePeak is the need of a machine from which its entries may not fit some follower.
	largePeak = all / 4
	// Short is the use from which a second copy of the state would not fit.
	Short = all * 2 / 5
	// Warning is the use above which a node warns, and placement prefers other nodes.
	Warning = all / 2
	// Growth is the use up to which an empty machine grows; see GrowthCeiling.
	Growth = all * 2 / 3
	// Steady is the use up to which commands pass that do not grow the state. No bound lets a call
	// store more, and a stalled replica resumes if the leader's state fits within it.
	Steady = all * 7 / 10
	// Stall is the use above which a node is over its limit. The distance from Steady keeps nodes with
	// equal memory from getting there.
	Stall = all * 3 / 4
	// peakStall is Stall for the use with all that passes by itself.
	peakStall = all * 4 / 5
	// burst is the use that an outvoted node may reach before the leader sees that it is over its
	// limit.
	burst = all * 17 / 20
	// Peak is the use that no running call and no arriving snapshot may exceed, and above which a
	// replica is braked. The rest is for garbage.
	Peak = all * 9 / 10
)

// Fractions of the size of a disk, ascending.
const (
	// leastKeys is what idempotency keys may take of a full disk, because deletions have keys too. In
	// two snapshots, that is half of the default reserve.
	leastKeys = all / 32
	// mostKept is what keys may take of any disk, and so may the replies of sessions.
	mostKept = all / 8
	// defaultReserve is the reserve, up to maxDefaultReserve, unless the operator sets one.
	defaultReserve = all / 8
	// longLogs is the length of all logs from which a node compacts them early.
	longLogs = all / 8
	// roundOfWrites is what the retained log leaves free for one round, up to maxRoundBytes.
	roundOfWrites = all / 8
	// ownFill is the part of a full disk below which other programs are taken to have filled it.
	ownFill = all / 4
)

// Fractions of the reserve of a disk, ascending.
const (
	// unit is the step, from minUnit to maxUnit, in which the last space is given to deletions.
	unit = all / 16
	// worthFreeing is the length of a log from which commands wait for a snapshot to free it.
	worthFreeing = all / 16
	// smallMachine is the size below which a machine may live in the reserve, and never stalls early.
	smallMachine = all / 8
	// overshoot is what a call may store beyond the point of refusal, so that the refusals which
	// follow can give the figures.
	overshoot = all / 8
	// mostUnit bounds minUnit for a reserve that is hardly larger.
	mostUnit = all / 6
	// segments is the margin for the next segments of the log, which take their space in advance.
	segments = all / 4
	// forLog is the part that a snapshot leaves to the log, and that commands which do not grow the
	// state leave to deletions.
	forLog = all / 2
	// low is the free space, beside the largest snapshot, below which a small gain is worth a
	// snapshot.
	low = all * 3 / 2
	// usualPace is the free space, beside two snapshots, below which a node compacts its logs early.
	usualPace = all * 2
)

// Absolute limits, in bytes.
const (
	maxDefaultReserve = 512 << 20
	// minUnit is more than the log needs to begin a segment, beside minFloor.
	minUnit = 64 << 10
	maxUnit = 4 << 20
	// maxRoundBytes is more than a node writes in one round.
	maxRoundBytes = 1 << 30
	// plentyBytes is more than a node stores in calmRounds. A node with that much room beyond what it
	// needs sends no reports, and counts no commands.
	plentyBytes = 2 << 30
)

// Of returns the threshold for a limit, in bytes.
func (t Threshold) Of(limit int64) int64 {
	return limit/int64(all)*int64(t) + limit%int64(all)*int64(t)/int64(all)
}

// machineShare: a machine lowers its own ceiling by this fraction of its size, so that the largest
// machine is refused first.
const machineShare = 8

// GrowthCeiling returns the memory in use up to which a machine of this size may grow on a node.
func GrowthCeiling(limit, machineBytes int64) int64 {
	return Growth.Of(limit) - machineBytes/machineShare
}
