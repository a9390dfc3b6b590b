package archive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// A bucket that has backups belongs to one cluster. A new history may write there only if it
// continues another, and runs under the name of that cluster or of a Claim. The empty file with the
// highest number records the history of the owner. The last file of each of its nodes gives a name,
// because their lists may differ:
//
//	owner/3-9f3c61d2a07be845-5d41402abc4b2a76-node2.owner
//
// The name contains the number, the history, a hash of Writer.Name, and the node. Claim gives zero
// for the history and the node. The files have no content, so they also work in cold storage.
const ownerFolder = "owner"

var ownerName = quote.Pattern(
	`^([0-9]{1,18})-([0-9a-f]{16})-([0-9a-f]{16})-node([0-9]+)\.owner$`)

// ErrTaken is returned by CheckSuccessor, and is the error of the backups of such a cluster.
var ErrTaken = errors.New("has the backups of a cluster that this one does not succeed")

// errNoHistory takes the place of ErrTaken until the first election, before which a restored node
// cannot show that it continues another history.
var errNoHistory = errors.New("the cluster has had no leader yet")

// Writer is the node of a Scheduler. Its methods may be called from several goroutines.
type Writer interface {
	// Status describes the node and its replica of core.DefaultMachine.
	Status() core.NodeStatus
	// Name returns what the cluster has in common with its successors, and with no cluster that runs
	// beside it. It is empty if the node cannot show that it runs under such a name.
	Name(ctx context.Context) string
}

// owner is what the files in ownerFolder record. Its zero value is no owner.
type owner struct {
	number  uint64
	history string
	hashes  map[string]string // by node
}

// CheckSuccessor returns ErrTaken if a restored cluster with this Writer.Name may not write to a
// bucket. For an empty cluster, name is empty. Other errors come from the bucket.
func CheckSuccessor(ctx context.Context, bucket Bucket, name string) error {
	list, err := List(ctx, bucket)
	if err != nil {
		return err
	}
	last, err := readOwner(ctx, bucket)
	if err == nil && !last.admits(name, list) {
		err = fmt.Errorf("%s %w", bucket, ErrTaken)
	}
	return err
}

// Claim gives a bucket to the clusters with this Writer.Name. The caller knows that its owner is
// gone.
func Claim(ctx context.Context, bucket Bucket, name string) error {
	if err := CheckSuccessor(ctx, bucket, name); !errors.Is(err, ErrTaken) {
		return err
	}
	last, err := readOwner(ctx, bucket)
	if err != nil {
		return err
	}
	return last.replace(ctx, bucket, core.HistoryID(0).String(), name, 0)
}

// checkOwner returns ErrTaken if the history of the node may not write to the bucket. It records
// that history as the owner, unless the bucket was given to another name.
func (s *Scheduler) checkOwner(ctx context.Context) error {
	w, bucket := s.schedule.Writer, s.schedule.Bucket
	if w == nil || s.shared.isAdmitted.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	select {
	case s.shared.admitting <- struct{}{}:
		defer func() { <-s.shared.admitting }()
	case <-ctx.Done():
		return fmt.Errorf("list %s: %w", bucket, ctx.Err())
	}
	if s.shared.isAdmitted.Load() {
		return nil
	}
	list, err := List(ctx, bucket)
	if err != nil {
		return err
	}
	last, err := readOwner(ctx, bucket)
	if err != nil {
		return err
	}
	status, name := w.Status(), w.Name(ctx)
	history := historyOf(&status)
	hasWritten := slices.ContainsFunc(list, func(b Backup) bool { return b.History == history })
	claimed := name
	if !continuesAnother(&status) {
		claimed = ""
	}
	isUnrecorded := last.number == 0 && hasWritten
	isOwner := last.history == history || last.admits(claimed, list) || isUnrecorded
	if !isOwner && !hasWritten {
		if status.History == nil {
			return errNoHistory
		}
		return fmt.Errorf("%s %w; give this cluster another backup URL, or, if the other one was lost, "+
			"run tidelock restore on empty nodes", bucket, ErrTaken)
	}
	isRecorded := last.history == history && last.hashes[fmt.Sprint(status.Node)] == hashOf(name)
	if isOwner && name != "" && !isRecorded {
		err = last.replace(ctx, bucket, history, name, status.Node)
	}
	isFinal := status.History != nil && status.History.ID != 0
	s.shared.isAdmitted.Store(err == nil && isFinal)
	return err
}

// continuesAnother reports whether the cluster of a node was restored or recovered. Every node
// knows its term, but release 0.9 began no era.
func continuesAnother(s *core.NodeStatus) bool {
	g, _ := s.Group(core.DefaultGroup)
	knowsEarlier := s.History != nil && s.History.After != 0
	return g.Term.Era() > 0 || knowsEarlier
}

// admits reports whether a new history with a name may write to a bucket with these backups.
func (o owner) admits(name string, list []Backup) bool {
	isSuccessor := name != "" && slices.Contains(slices.Collect(maps.Values(o.hashes)), hashOf(name))
	return isSuccessor || !slices.ContainsFunc(list, func(b Backup) bool { return b.Verified })
}

// replace records the next owner.
func (o owner) replace(
	ctx context.Context, bucket Bucket, history, name string, node core.NodeID,
) error {
	folder := folderAt(bucket, ownerFolder)
	file := fmt.Sprintf("%d-%s-%s-node%d.owner", o.number+1, history, hashOf(name), node)
	if err := folder.Put(ctx, file, strings.NewReader("")); err != nil {
		return fmt.Errorf("write %s/%s: %w", folder, file, err)
	}
	return nil
}

// readOwner returns the present owner of a bucket.
func readOwner(ctx context.Context, bucket Bucket) (last owner, _ error) {
	sizes, err := sizesOf(ctx, folderAt(bucket, ownerFolder))
	var files [][]string
	for file := range sizes {
		if parts := ownerName().FindStringSubmatch(file); parts != nil {
			files = append(files, parts)
		}
	}
	slices.SortFunc(files, func(a, b []string) int { // by number, and then by name
		return cmp.Or(cmp.Compare(len(a[1]), len(b[1])), strings.Compare(a[0], b[0]))
	})
	for _, parts := range files {
		if parts[2] != last.history {
			last = owner{history: parts[2], hashes: map[string]string{}}
		}
		last.number, _ = strconv.ParseUint(parts[1], 10, 64) // 18 digits fit
		last.hashes[parts[4]] = parts[3]
	}
	return last, err
}

func hashOf(name string) string {
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%x", sum[:8])
}
