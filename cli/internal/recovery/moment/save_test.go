package moment

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	_ "github.com/tidelock-raft/tidelock/plugins/minimal"
)

// span has empty entries, one a second. It cannot read the damaged one.
func span(base, last, damaged core.Index) Span {
	s := Span{Last: last, Until: int64(last) * 1e9}
	s.Meta.Snapshot = core.SnapshotMeta{
		Position: core.Position{Term: 1, Index: base}, Time: int64(base) * 1e9,
		Membership: core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter}}},
	}
	s.Entries = func(dst []core.Entry, lo, _ core.Index) ([]core.Entry, error) {
		if lo == damaged {
			return dst, core.ErrCorrupt
		}
		at := core.Position{Term: 1, Index: lo}
		return append(dst, core.Entry{Position: at, Kind: core.EntryNoop, Time: int64(lo) * 1e9}), nil
	}
	return s
}

// together is a span in which entry 8 has the time of entry 7.
func together(base, last core.Index) Span {
	s := span(base, last, 0)
	read := s.Entries
	s.Entries = func(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
		dst, err := read(dst, lo, hi)
		if lo == 8 {
			dst[len(dst)-1].Time = 7e9
		}
		return dst, err
	}
	return s
}

func TestSaveGivesTheMomentOrTheCoveredRanges(t *testing.T) {
	gap, cut := []Span{span(0, 10, 0), span(20, 30, 0)}, span(0, 30, 0)
	cut.IsCut = true
	for _, c := range []struct {
		spans   []Span
		moment  Moment
		want    core.Index
		refusal string
	}{
		{gap, Moment{Before: 11}, 10, ""},
		{gap, Moment{Before: 21}, 20, ""},
		{gap, Moment{At: time.Unix(25, 0)}, 25, ""},
		{gap, Moment{At: time.Unix(25, -1)}, 24, ""},
		{gap, Moment{IsLatest: true}, 30, ""},
		{gap, Moment{Before: 12}, 0, "(--before 2 to 11); --at 1970-01-01T00:00:20Z to"},
		{gap, Moment{At: time.Unix(0, 5)}, 0, "not covered"},
		{gap, Moment{At: time.Unix(30, 1)}, 0, "(--before 21 to 31)"},
		{[]Span{span(5, 30, 8), span(0, 30, 0)}, Moment{Before: 20}, 19, ""},
		{[]Span{span(5, 30, 8), span(0, 30, 8)}, Moment{IsLatest: true}, 0, "(--before 2 to 8)"},

		// An entry that is lost may have the time of the one before it.
		{gap, Moment{At: time.Unix(10, 0)}, 0, "to 1970-01-01T00:00:09.999999999Z (--before 2 to 11)"},
		{gap, Moment{At: time.Unix(10, -1)}, 9, ""},
		{gap, Moment{At: time.Unix(30, 0)}, 30, ""},
		{[]Span{cut}, Moment{At: time.Unix(30, 0)}, 0, "29.999999999Z (--before 2 to 31)"},
		{[]Span{cut}, Moment{Before: 31}, 30, ""},
		{[]Span{span(0, 30, 8)}, Moment{At: time.Unix(7, 0)}, 0, "06.999999999Z"},
		{[]Span{span(0, 30, 8)}, Moment{At: time.Unix(7, -1)}, 6, ""},
		{[]Span{span(5, 30, 8), span(0, 30, 8)}, Moment{At: time.Unix(7, 0)}, 0, "06.999999999Z"},
		{[]Span{span(5, 30, 6)}, Moment{At: time.Unix(5, 0)}, 0, "is --before 6 to 6 (of 1970"},
		{[]Span{together(5, 7), together(0, 30)}, Moment{At: time.Unix(7, 0)}, 8, ""},
	} {
		saved, err := Save(t.Context(), io.Discard, c.spans, c.moment, unverified)
		if saved.Meta.Snapshot.Index != c.want || (err == nil) != (c.refusal == "") ||
			err != nil && !strings.Contains(err.Error(), c.refusal) ||
			c.moment.IsLatest && err != nil && !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("%v: got %v, %v; want entry %d, %q", c.moment, saved, err, c.want, c.refusal)
		}
	}
}

var unverified = Options{MayBeUnverified: true}

// The moment is the state after entry 10. Entry 25 is damaged.
func TestReplayIsComparedWithTheDigestsAroundItsMoment(t *testing.T) {
	whole := []Span{span(0, 30, 0)}
	end, err := Save(t.Context(), io.Discard, whole, Moment{IsLatest: true}, unverified)
	if err != nil {
		t.Fatal(err)
	}
	same := func(i core.Index) Digest { return Digest{Index: i, Sum: end.Digest} }
	other := func(i core.Index) Digest { return Digest{Index: i, Sum: end.Digest + 1} }
	for _, c := range []struct {
		digests []Digest
		present Digest // of a running replica
		proof   core.Index
		want    string // of the error, or else of the warning
		differs bool
	}{
		{digests: []Digest{same(5), same(20), other(22)}, proof: 20},
		{digests: []Digest{same(10), other(20)}, proof: 10},
		{digests: []Digest{other(3), same(5), same(20)}, proof: 20},
		{digests: []Digest{other(5), same(20)}, want: "after entry 5, but the", differs: true},
		{digests: []Digest{same(5), other(20)}, want: "after entry 20, but the", differs: true},
		{want: "is unchecked from entry 1 on: the source has no digest"},
		{digests: []Digest{same(5)}}, // the later entries change nothing
		{digests: []Digest{other(28)}, want: "from entry 1 on: read entries from 25"},
		{digests: []Digest{other(35)}, want: "the log lacks entry 31"},
		{digests: []Digest{same(5)}, present: same(40), proof: 40},
		{digests: []Digest{same(28)}, present: same(40), proof: 40},
		{present: other(10), want: "after entry 10, but the", differs: true},
		{digests: []Digest{{20, 1, DigestState}}, want: "after entry 20", differs: true},
		{digests: []Digest{{20, 1, DigestOwn}}, want: "warning: the replay has the digest"},
	} {
		s := span(0, 30, 25)
		s.Digests = c.digests
		if c.present.Sum != 0 {
			s.Present = func(after core.Index) (Span, bool) {
				rest := span(after, c.present.Index, 0)
				rest.Digests = []Digest{c.present}
				return rest, true
			}
		}
		var said strings.Builder
		_, err := Save(t.Context(), io.Discard, []Span{s}, Moment{Before: 11}, Options{})
		if errors.Is(err, ErrUnverified) != (c.want != "" && !c.differs) {
			t.Errorf("%+v, by default: got %v", c, err)
		}
		o := Options{Warnings: &said, MayBeUnverified: true}
		got, err := Save(t.Context(), io.Discard, []Span{s}, Moment{Before: 11}, o)
		if err != nil {
			said.WriteString(err.Error())
		}
		if got.Proof != c.proof || errors.Is(err, ErrDiffers) != c.differs || err != nil && !c.differs ||
			!strings.Contains(said.String(), c.want) || c.want == "" && said.Len() > 0 {
			t.Errorf("%+v: got a proof at %d, %q", c, got.Proof, &said)
		}
	}
}

func TestDifferenceIsFinalAfterCallsThatNoListHasChecked(t *testing.T) {
	s := span(0, 30, 0)
	s.Digests = []Digest{{20, 1, DigestOwn}} // which otherwise only warns
	empty := s.Entries
	s.Entries = func(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
		dst, err := empty(dst, lo, hi)
		switch e := &dst[len(dst)-1]; lo {
		case 3:
			e.Kind, e.Data = core.EntryCommand, []byte("\x91\xa5bonus")
		case 5:
			stamp := access.Stamp{Content: access.OfCommands, User: access.NodeUser}
			e.Kind = core.EntrySession
			e.Data = append(stamp.Append(nil), access.Encode(core.CommandList{Number: 1})...)
		}
		return dst, err
	}
	_, err := Save(t.Context(), io.Discard, []Span{s}, Moment{IsLatest: true}, Options{})
	if !errors.Is(err, ErrDiffers) || !strings.Contains(err.Error(), "the nodes ran at entry 5") {
		t.Errorf("got %v", err)
	}
}

func TestOnlyVerifyFailsForADifference(t *testing.T) {
	s := span(0, 30, 0)
	s.Digests = []Digest{{Index: 20, Sum: 1}}
	r, err := Open(t.Context(), []Span{s}, Moment{Before: 11}, Options{})
	if err != nil || r.At.Index != 10 {
		t.Fatalf("got %v, want the state after entry 10", err)
	}
	defer r.Close()
	if err := r.PlayTo(30, r.Play); err != nil {
		t.Errorf("reading past the digest: %v", err)
	}
	if err := r.Verify(nil); !errors.Is(err, ErrDiffers) {
		t.Errorf("got %v, want the difference that was passed", err)
	}
}

func TestReplayThatMayBeUnverifiedTakesOnlyANearDigest(t *testing.T) {
	for _, ahead := range []core.Index{maxReadAhead, maxReadAhead + 1} {
		s := span(0, 10+ahead, 0)
		s.Digests = []Digest{{Index: s.Last, Sum: 1}}
		var said strings.Builder
		o := Options{Warnings: &said, MayBeUnverified: true}
		r, err := Open(t.Context(), []Span{s}, Moment{Before: 11}, o)
		if err != nil {
			t.Fatal(err)
		}
		err = r.Verify(nil)
		isFar := ahead > maxReadAhead
		if errors.Is(err, ErrDiffers) == isFar || (r.At.Index == 10) != isFar ||
			strings.Contains(said.String(), "is unchecked from") != isFar {
			t.Errorf("%d ahead: got %v at entry %d, %q", ahead, err, r.At.Index, &said)
		}
		_ = r.Close() // nothing of it lasts
	}
}

func TestRebuiltBaseNeedsTheDigestAndAScript(t *testing.T) {
	s := span(0, 30, 0)
	end, err := Save(t.Context(), io.Discard, []Span{s}, Moment{IsLatest: true}, unverified)
	if err != nil {
		t.Fatal(err)
	}
	for want, digests := range map[string][]Digest{
		"no digest":                           nil,
		"after entry 30, but the cluster had": {{20, end.Digest, 0}, {30, end.Digest + 1, 0}},
		"before the machine got its script":   {{30, end.Digest, 0}},
	} {
		s.Digests = digests
		err := Confirm(t.Context(), s, Options{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTimeNeedsAZone(t *testing.T) {
	noon := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	for text, isValid := range map[string]bool{
		"2030-01-31T12:00:00Z": true, "2030-01-31 13:00:00.000 +0100": true,
		"2030-01-31 12:00 UTC": true, "10m": true, "10m ago": true,
		"0d10m": true, "d": false, "1d12": false, "1d-1h": false, "12h1d": false, "999999d": false,
		"2030-01-31T12:00:00": false, "": false, "12:00": false,
		"9999-01-31T12:00:00Z": false,
	} {
		got, _, err := ParseTime(text, noon.Add(10*time.Minute))
		if (err == nil) != isValid || isValid && !got.Equal(noon) {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
	}
}

func TestDayHas24Hours(t *testing.T) {
	now := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	for text, hours := range map[string]time.Duration{
		"1d": 24, "1d12h": 36, "1.5d": 36, "-2d": 48, "7d ago": 168,
	} {
		got, isRelative, err := ParseTime(text, now)
		if err != nil || !isRelative || now.Sub(got) != hours*time.Hour {
			t.Errorf("%q: got %v, %v, want %d hours ago", text, got, err, hours)
		}
	}
}
