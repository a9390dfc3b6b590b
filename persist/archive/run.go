package archive

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// The archived log of a machine is in the folder "log" beside its backups. It consists of runs. A
// run has the entries after its origin, without a gap; a gap or a fork begins another run, and is
// followed by a backup. A run is divided into numbered folders, so that a short listing finds its
// end. Each folder has a marker, because not every Bucket lists folders:
//
//	log/9f3c61d2a07be845-400-1767323045000000000-0/            pieces: see piece.go
//	log/9f3c61d2a07be845-400-1767323045000000000-0.node2.run   the marker; it has no content
//
// The name has the history, the index and the time of the origin, and the number of the folder.
// Pieces may overlap, as when two nodes both believe that they lead.
const (
	logFolder = "log"
	// folderPieces is the number of pieces after which the next folder begins. S3 lists 1,000 files
	// in one request.
	folderPieces = 512
)

// folderName matches the name of a folder, of its marker, and of its files in a bucket without
// Folders.
var folderName = quote.Pattern(
	`^([0-9a-f]{16})-([0-9]{1,18})-([0-9]{1,19})-([0-9]{1,9})(?:(\.node[0-9]+\.run)|\..*\.log)?$`)

// run describes a run.
type run struct {
	machine Bucket // has the backups
	history core.HistoryID
	origin  point
	folders []int            // ascending
	markers map[int][]string // the names of the markers of each folder

	lostEnd error // set by listChains if the pieces of the last folder are gone
}

// listRuns returns the runs of a history, the one that began last first.
func listRuns(ctx context.Context, machine Bucket, history core.HistoryID) ([]*run, error) {
	sizes, err := sizesOf(ctx, folderAt(machine, logFolder))
	maps.DeleteFunc(sizes, func(name string, _ int64) bool { return !strings.HasSuffix(name, ".run") })
	return runsIn(sizes, machine, history), err
}

// namesInLog returns the names of the files and of the folders in the log of a machine. A folder
// lacks its marker after a crash between its first piece and that, or after a copy that has skipped
// empty files.
func namesInLog(ctx context.Context, machine Bucket) (map[string]int64, error) {
	log := folderAt(machine, logFolder)
	names, err := sizesOf(ctx, log)
	lister, ok := log.(FolderLister)
	if err != nil || !ok {
		return names, err
	}
	err = lister.ListFolders(ctx, func(name string) error {
		names[name] = 0
		if len(names) > maxFiles {
			return fmt.Errorf("more than %d files", maxFiles)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", log, err)
	}
	return names, nil
}

// runsIn is listRuns for some names in the log.
func runsIn(names map[string]int64, machine Bucket, history core.HistoryID) (runs []*run) {
	byOrigin := map[point]*run{}
	for name := range names {
		parts := folderName().FindStringSubmatch(name)
		if parts == nil || parts[1] != history.String() {
			continue
		}
		index, _ := strconv.ParseUint(parts[2], 10, 64) // 18 digits fit
		number, _ := strconv.Atoi(parts[4])             // so do 9
		time, err := strconv.ParseInt(parts[3], 10, 64)
		if err != nil {
			continue
		}
		origin := point{core.Index(index), time}
		r := byOrigin[origin]
		if r == nil {
			r = &run{machine: machine, history: history, origin: origin, markers: map[int][]string{}}
			byOrigin[origin], runs = r, append(runs, r)
		}
		r.folders = append(r.folders, number)
		if parts[5] != "" {
			r.markers[number] = append(r.markers[number], name)
		}
	}
	for _, r := range runs {
		slices.Sort(r.folders)
		r.folders = slices.Compact(r.folders)
	}
	slices.SortFunc(runs, func(a, b *run) int { return b.origin.compare(a.origin) })
	return runs
}

func (r *run) folderName(number int) string {
	return fmt.Sprintf("%v-%d-%d-%d", r.history, r.origin.index, r.origin.time, number)
}

func (r *run) folder(number int) Bucket {
	return folderAt(folderAt(r.machine, logFolder), r.folderName(number))
}

// mark writes the marker of a folder.
func (r *run) mark(ctx context.Context, number int, by core.NodeID) error {
	log, name := folderAt(r.machine, logFolder), fmt.Sprintf("%s.node%d.run", r.folderName(number), by)
	if err := log.Put(ctx, name, strings.NewReader("")); err != nil {
		return fmt.Errorf("write %s/%s: %w", log, name, err)
	}
	return nil
}

// list returns the pieces in a folder, ascending by their last entries. A piece is incomplete if it
// is being written, or its writer has crashed, or it is damaged.
func (r *run) list(ctx context.Context, number int) (whole, incomplete []piece, _ error) {
	sizes, err := sizesOf(ctx, r.folder(number))
	for name, size := range sizes {
		p, ok := parsePiece(name)
		p.folder = number
		switch {
		case ok && size == p.bytes:
			whole = append(whole, p)
		case ok:
			incomplete = append(incomplete, p)
		}
	}
	sortPieces(whole)
	return whole, incomplete, err
}

// sortPieces sorts by the last entry, and then the longest last.
func sortPieces(pieces []piece) {
	slices.SortFunc(pieces, func(a, b piece) int {
		return cmp.Or(cmp.Compare(a.last.index, b.last.index), cmp.Compare(b.prev.index, a.prev.index),
			cmp.Compare(a.last.time, b.last.time), cmp.Compare(a.node, b.node))
	})
}

// cursor is the end of a run.
type cursor struct {
	run    *run
	folder int   // the last one
	pieces int   // in that folder
	end    point // the last entry, or the origin
}

// endIn returns the end of a run, if a folder is its last.
func (r *run) endIn(ctx context.Context, folder int) (cursor, error) {
	c := cursor{run: r, folder: folder, end: r.origin}
	pieces, _, err := r.list(ctx, c.folder)
	if c.pieces = len(pieces); c.pieces > 0 {
		c.end = pieces[c.pieces-1].last
	}
	return c, err
}
