package directory

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"github.com/tidelock-raft/tidelock/core/internal/strictjson"
)

// MaxPartBytes bounds each part of an encoded Directory, a Change and a Request.
const MaxPartBytes = 6 << 20

// head is the first part of an encoded Directory. Its Groups hides that of the Directory.
type head struct {
	*Directory
	Groups int `json:"groups"`
}

// Parts encodes the directory as documents of JSON: itself with the number of its groups in place
// of their list, and then each group.
func (d *Directory) Parts() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		d := d.stored()
		more := yield(Encode(head{d, len(d.Groups)}))
		for _, g := range d.Groups {
			more = more && yield(Encode(g))
		}
	}
}

// Read decodes the output of Parts. It calls next for each part.
func Read(next func() []byte) (*Directory, error) {
	d := new(Directory)
	h := head{Directory: d}
	if err := decode(next(), &h); err != nil {
		return nil, fmt.Errorf("directory: %w", err)
	}
	if h.Groups < 0 || h.Groups > MaxGroups {
		return nil, fmt.Errorf("directory: %d groups, at most %d", h.Groups, MaxGroups)
	}
	for i := range h.Groups {
		g := new(Group)
		if err := decode(next(), g); err != nil {
			return nil, fmt.Errorf("directory: group %d of %d: %w", i+1, h.Groups, err)
		}
		if i > 0 && g.ID <= d.Groups[i-1].ID {
			return nil, fmt.Errorf("directory: group %d is out of order", g.ID)
		}
		d.Groups, d.groupDigest = append(d.Groups, g), d.groupDigest^strictjson.Digest(g)
	}
	return d.sealed(), nil
}

// Digest returns a digest of the directory, which is zero unless it is enabled.
func (d *Directory) Digest() uint64 { return d.digest }

// planText is the JSON of a plan. The digest covers it after each change, and encoding a long plan
// takes much longer than the rest of a change.
type planText struct {
	moves []Move
	json  []byte
}

// isOf reports whether t is the text of this very list, which is never modified.
func (t planText) isOf(plan []Move) bool {
	return len(plan) > 0 && len(t.moves) == len(plan) && &t.moves[0] == &plan[0]
}

// headDigest returns strictjson.Digest of the head, and updates planText.
func (d *Directory) headDigest() uint64 {
	if len(d.Plan) == 0 {
		d.planText = planText{}
		return strictjson.Digest(head{d, len(d.Groups)})
	}
	if !d.planText.isOf(d.Plan) {
		d.planText = planText{d.Plan, Encode(d.Plan)}
	}
	short := *d
	short.Plan = d.Plan[:1]
	before, after, _ := bytes.Cut(Encode(head{&short, len(d.Groups)}), Encode(short.Plan))
	return strictjson.DigestOfText(before, d.planText.json, after)
}

// unplan removes the first move of a group, which is at an index, from the plan and its text.
func (d *Directory) unplan(at int) {
	rest := slices.Concat(d.Plan[:at], d.Plan[at+1:])
	if d.planText.isOf(d.Plan) && at < len(rest) { // a comma follows all moves but the last
		before, after, _ := bytes.Cut(d.planText.json, append(Encode(d.Plan[at]), ','))
		d.planText = planText{rest, slices.Concat(before, after)}
	}
	d.Plan = rest
}

// Encode returns the JSON of a value of this package.
func Encode(v any) []byte { return strictjson.Encode(v) }

// decode decodes one JSON document, and rejects unknown fields.
func decode(src []byte, v any) error { return strictjson.Decode(src, v, MaxPartBytes) }
