package language

import (
	"bytes"
	"math/bits"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// This file has the prices that lua.Rules.WorstCasePrices adds to those of version 6. `make prices`
// measures them.

const (
	tableSteps     = 3  // making a table within another one
	decimalSteps   = 30 // adding decimal text
	seekSteps      = 10 // finding the first row of a range
	indexSteps     = 60 // moving a row in an index, and looking for a duplicate
	fewCollections = 32 // so many collections cost nothing to go through
)

// surcharge charges steps and bytes that version 6 does not charge.
func (s *interpreter) surcharge(f *lua.Frame, steps, bytes int) {
	if s.Rules.WorstCasePrices {
		f.Charge(steps, bytes)
	}
}

// spendMore is surcharge for code without a frame.
func (s *interpreter) spendMore(steps int) error {
	if !s.Rules.WorstCasePrices || steps == 0 {
		return nil
	}
	return s.spend(steps, 0)
}

// encodeAt is encode for a function of the host. If the value cannot be encoded, it charges for the
// strings that were copied, whose memory is not used again.
func (s *interpreter) encodeAt(f *lua.Frame, dst []byte, v lua.Value, depth int) ([]byte, error) {
	s.copied = 0
	dst, err := s.encode(dst, v, depth)
	if err != nil {
		s.chargeCopied(f)
	}
	return dst, err
}

func (s *interpreter) chargeCopied(f *lua.Frame) { s.surcharge(f, s.copied/16, s.copied) }

// sortSteps returns the price of sorting n fields of a table, and of copying their names, which
// have so many bytes.
func sortSteps(n, names int) int {
	rounds := bits.Len(uint(n))
	return n*max(0, rounds-3)/2 + names*(rounds+4)/512
}

// copySteps returns the price of encoding a string within a table.
func copySteps(bytes int) int { return bytes / 128 }

// chargeWrite charges for what a write keeps besides its value: the key, the item, and its entry in
// the journal. Each further order keeps as much, and reads the old value to find the item. An
// empty value deletes, and keeps no key.
func (s *interpreter) chargeWrite(f *lua.Frame, number int, key []byte, val string) {
	if !s.Rules.WorstCasePrices {
		return
	}
	s.written++
	size := len(val)
	c, kept := &s.Collections[number], min(size, 1)*len(key)
	f.Charge(len(s.Companions)/fewCollections, s.WriteBytes(kept))
	if c.Scan {
		f.Charge(len(key)/64, s.WriteBytes(kept))
	}
	if c.Order != "" {
		old, _ := s.View.Get(number, key)
		f.Charge(len(key)/32+fieldSteps(c.Order, old), s.WriteBytes(kept)+min(size, state.MaxRanked))
	}
	if c.Indexes != nil {
		old, _ := s.View.Get(number, key)
		field := rankSteps(old) + rankSteps(val)
		f.Charge(field, 0)
		for i := range c.Indexes {
			n := len(c.Indexes[i].Fields)
			f.Charge(indexSteps+len(key)/16+n*field, s.WriteBytes(kept)+2*min(size, n*state.MaxRanked))
			if c.Indexes[i].Each > 0 {
				s.chargeEntries(f, c.Indexes[i].By, script.Text(key), old, val)
			}
		}
	}
}

// chargeEntries charges for the entries that values of a row have in an index over a list.
func (s *interpreter) chargeEntries(f *lua.Frame, by, key string, vals ...string) {
	for _, val := range vals {
		entries, size := state.EachSize(by, key, val)
		f.Charge(entries*indexSteps+size/16, entries*s.WriteBytes(32)+2*size)
	}
}

// rankSteps returns the price of finding and copying one field of an index in a stored value. That
// also pays for counting its tokens here.
func rankSteps(val string) int {
	tokens, zeros := 0, 0 // a rank escapes each zero byte
	for r := value.NewReader(script.Raw(val)); r.More(); tokens++ {
		if t, _ := r.Next(); len(t.Bytes) <= state.MaxRanked { // what is stored has been checked
			tokens, zeros = tokens+len(t.Bytes)/512, zeros+bytes.Count(t.Bytes, []byte{0})
		}
	}
	return tokens/2 + min(len(val), state.MaxRanked)/16 + min(zeros, state.MaxRanked)/4
}

// fieldSteps returns the price of finding what a stored value is sorted by, excluding that of its
// first bytes. A field may be behind many values of one byte each.
func fieldSteps(by, val string) int {
	if by == state.ByValue {
		return min(len(val), state.MaxRanked) / 32
	}
	return max(0, len(val)-256) / 2
}
