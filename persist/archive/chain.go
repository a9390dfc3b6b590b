package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/tidelock-raft/tidelock/core"
)

// maxPieces bounds the pieces of a history that a restore lists: more than a year of them.
const maxPieces = 10_000_000

// chain is a part of a run without a gap. A run has several if pieces are missing.
type chain struct {
	run    *run
	pieces []piece // ascending; each begins at or before the end of the one before; not empty
}

func (c chain) start() point { return c.pieces[0].prev }

func (c chain) end() point { return c.pieces[len(c.pieces)-1].last }

// after returns the pieces that have entries after an index.
func (c chain) after(i core.Index) []piece {
	n := sort.Search(len(c.pieces), func(k int) bool { return c.pieces[k].last.index > i })
	return c.pieces[n:]
}

// has reports whether the chain may begin with an entry, or contain it.
func (c chain) has(p point) bool {
	rest := c.after(p.index)
	return p == c.end() || len(rest) > 0 && rest[0].prev.leadsTo(p) && p.leadsTo(rest[0].last)
}

// cutPiece is an incomplete piece.
type cutPiece struct {
	piece
	err error // names the file
}

// listChains returns the chains of a history, and each incomplete piece that the other pieces of
// its run do not replace.
func listChains(
	ctx context.Context, machine Bucket, history core.HistoryID,
) (chains []chain, incomplete []cutPiece, _ error) {
	names, err := namesInLog(ctx, machine)
	if err != nil {
		return nil, nil, err
	}
	total := 0
	for _, r := range runsIn(names, machine, history) {
		if total += len(r.folders) * folderPieces; total > maxPieces {
			return nil, nil, fmt.Errorf("the archived log in %s has over %d files", machine, maxPieces)
		}
		whole, cut := make([][]piece, len(r.folders)), make([][]piece, len(r.folders))
		if err := inParallel(len(r.folders), func(i int) (err error) {
			whole[i], cut[i], err = r.list(ctx, r.folders[i])
			return err
		}); err != nil {
			return nil, nil, err
		}
		// Only the first folder is marked before it has a piece.
		if n := len(r.folders) - 1; n > 0 && r.markers[r.folders[n]] != nil &&
			len(whole[n])+len(cut[n]) == 0 {
			r.lostEnd = corrupt(r.folder(r.folders[n]).String(), errors.New("its log files are missing"))
		}
		found := chainsOf(r, slices.Concat(whole...))
		for _, p := range slices.Concat(cut...) {
			if !slices.ContainsFunc(found, func(c chain) bool { return c.has(p.prev) && c.has(p.last) }) {
				err := corrupt(r.folder(p.folder).String()+"/"+p.name(),
					fmt.Errorf("it does not have the %d bytes that its name says", p.bytes))
				incomplete = append(incomplete, cutPiece{p, err})
			}
		}
		chains = append(chains, found...)
	}
	return chains, incomplete, nil
}

// chainsOf links the pieces of a run. It goes backward, and prefers a piece that ends exactly where
// the next begins. So it passes over duplicates, and over what a copy of the cluster has added
// before it noticed the original.
func chainsOf(r *run, pieces []piece) (chains []chain) {
	sortPieces(pieces)
	isEnd := make(map[point]bool, len(pieces))
	for _, p := range pieces {
		isEnd[p.last] = true
	}
	var next point // where the current chain begins
	for _, p := range slices.Backward(pieces) {
		if len(chains) == 0 || p.last.index < next.index {
			chains = append(chains, chain{run: r})
		} else if p.last != next &&
			(isEnd[next] || p.prev.index >= next.index || !next.leadsTo(p.last)) {
			continue
		}
		c := &chains[len(chains)-1]
		c.pieces, next = append(c.pieces, p), p.prev
	}
	for _, c := range chains {
		slices.Reverse(c.pieces)
	}
	return chains
}
