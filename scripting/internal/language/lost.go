package language

import (
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// The limits of the description of one loss. Describing is not charged, because the prices of
// version 6 must not change.
const (
	maxLostFields = 32
	maxLostText   = 256 // bytes of a key or value
)

// isList reports whether a table with n keys is encoded as a list. Without lua.Rules.WholeLists, a
// list with as many holes as other keys counts as one, and loses those keys.
func (s *interpreter) isList(t *lua.Table, n int) bool {
	if n != t.Len() {
		return false
	}
	if t.Places() == n { // there are no other keys
		return true
	}
	for i := 1; i <= n; i++ {
		if t.Index(i).IsNil() {
			if !s.Rules.WholeLists {
				s.noteLostFields(t)
			}
			return !s.Rules.WholeLists
		}
	}
	return true
}

// noteLostFields records the keys outside the list of t for the next noteLoss.
func (s *interpreter) noteLostFields(t *lua.Table) {
	for k, v := range t.All {
		if x := k.Float(); k.IsNumber() && x >= 1 && x <= float64(t.Len()) && x == float64(int(x)) {
			continue
		}
		if len(s.lost) == maxLostFields || len(s.Losses) == script.MaxLosses {
			return
		}
		s.lost = append(s.lost, script.LostField{Key: literal(k), Value: literal(v)})
	}
}

// noteLoss records that what was just encoded at the current line has lost keys, if it has.
func (s *interpreter) noteLoss(f *lua.Frame, into string) {
	if s.lost != nil {
		s.addLoss(script.Loss{Place: strings.TrimSuffix(f.Where(), ":"), Into: into})
	}
}

// noteRowLoss is noteLoss for the value of a row.
func (s *interpreter) noteRowLoss(f *lua.Frame, number int, key []byte) {
	if s.lost == nil {
		return
	}
	c := &s.Collections[number]
	loss := script.Loss{Place: strings.TrimSuffix(f.Where(), ":"), Into: "row", Collection: c.Name}
	if !c.Single {
		loss.Key = literal(keyValue(string(key)))
	}
	if w := s.within; w != nil {
		loss.Key += " of " + literal(keyValue(string(w.key)))
	}
	s.addLoss(loss)
}

func (s *interpreter) addLoss(loss script.Loss) {
	loss.Fields, s.lost = s.lost, nil
	s.Losses = append(s.Losses, loss)
}

// literal formats a value on one line. It shares no memory with v.
func literal(v lua.Value) string {
	switch v.Kind() {
	case lua.KindString:
		if len(v.Text()) > maxLostText {
			return strconv.Quote(v.Text()[:maxLostText]) + "..."
		}
		return strconv.Quote(v.Text())
	case lua.KindBool:
		return strconv.FormatBool(v.Truth())
	}
	return shownValue(v)
}
