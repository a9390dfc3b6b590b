package transporttest

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// compare returns an error for the first message that arrived changed or was never sent, and for
// those that were sent and never arrived. It ignores their order.
func compare(got, sent []core.Message) error {
	var unknown []core.Message
	missing := slices.Clone(sent)
	for i := range got {
		isIt := func(m core.Message) bool { return Equal(&m, &got[i]) }
		if at := slices.IndexFunc(missing, isIt); at >= 0 {
			missing = slices.Delete(missing, at, at+1)
		} else if !slices.ContainsFunc(sent, isIt) {
			unknown = append(unknown, got[i])
		}
	}
	var wrong, lost error
	for _, m := range unknown {
		err := fmt.Errorf("%s arrived, but was never sent", describe(&m))
		if at := originalOf(&m, missing); at >= 0 {
			err = fmt.Errorf("%s arrived changed: %s", describe(&missing[at]),
				differences(&m, &missing[at])[0])
			missing = slices.Delete(missing, at, at+1)
		}
		if wrong == nil {
			wrong = err
		}
	}
	if len(missing) > 0 {
		lost = fmt.Errorf("%d of %d messages never arrived; the first is %s",
			len(missing), len(sent), describe(&missing[0]))
	}
	return errors.Join(wrong, lost)
}

// originalOf returns the index of the message that differs least from m, or -1 if there is none.
func originalOf(m *core.Message, msgs []core.Message) int {
	best, fewest := -1, 0
	for i := range msgs {
		n := 2 * len(differences(m, &msgs[i]))
		if m.Token != msgs[i].Token { // it numbers the messages, so it breaks a tie
			n++
		}
		if best < 0 || n < fewest {
			best, fewest = i, n
		}
	}
	return best
}

// describe names a message, without its contents.
func describe(m *core.Message) string {
	return fmt.Sprintf("message %d (%v, about %d bytes, %d entries)",
		m.Token, m.Kind, m.Size(), len(m.Entries))
}

// differences describes each field in which two messages differ, in the sense of Equal.
func differences(got, want *core.Message) (list []string) {
	if !bytes.Equal(got.Data, want.Data) {
		list = append(list, "Data "+bytesDifference(got.Data, want.Data))
	}
	if d := entriesDifference(got.Entries, want.Entries); d != "" {
		list = append(list, d)
	}
	if !equalSnapshots(got.Snapshot, want.Snapshot) {
		list = append(list, fmt.Sprintf("Snapshot is %#v, want %#v", got.Snapshot, want.Snapshot))
	}
	g, w := reflect.ValueOf(got).Elem(), reflect.ValueOf(want).Elem()
	for i := range g.NumField() {
		kind := g.Field(i).Kind()
		if kind != reflect.Slice && kind != reflect.Pointer && !g.Field(i).Equal(w.Field(i)) {
			list = append(list,
				fmt.Sprintf("%s is %v, want %v", g.Type().Field(i).Name, g.Field(i), w.Field(i)))
		}
	}
	return list
}

// entriesDifference describes the first difference, or returns "".
func entriesDifference(got, want []core.Entry) string {
	if len(got) != len(want) {
		return fmt.Sprintf("it has %d entries, want %d", len(got), len(want))
	}
	for i := range got {
		switch g, w := &got[i], &want[i]; {
		case g.Position != w.Position || g.Kind != w.Kind || g.Time != w.Time:
			return fmt.Sprintf("Position, Kind and Time of entry %d are %v, %v, %d, want %v, %v, %d",
				i, g.Position, g.Kind, g.Time, w.Position, w.Kind, w.Time)
		case !bytes.Equal(g.Data, w.Data):
			return fmt.Sprintf("Data of entry %d %s", i, bytesDifference(g.Data, w.Data))
		}
	}
	return ""
}

// bytesDifference describes the first difference of two slices that are not equal.
func bytesDifference(got, want []byte) string {
	if len(got) != len(want) {
		return fmt.Sprintf("has %d bytes, want %d", len(got), len(want))
	}
	i := 0
	for got[i] == want[i] {
		i++
	}
	return fmt.Sprintf("has %#02x at byte %d, want %#02x", got[i], i, want[i])
}
