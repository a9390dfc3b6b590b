package reserved_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// goldenExport is a stream with two passes over one row.
const goldenExport = "tiderows\x07\x02" + pass + pass

const pass = "\x01\x01m\x01o\x01k\x02vv\x01e" + "\x00\x3a\xd8\xfb\xbd"

// readPasses returns the head and the rows of two passes.
func readPasses(stream []byte) (text string, err error) {
	r, err := reserved.ReadExport(bytes.NewReader(stream))
	if err != nil {
		return "", err
	}
	text = fmt.Sprint(r.ExportHead)
	for range 2 {
		for row, err := range r.Pass {
			if err != nil {
				return text, err
			}
			text += fmt.Sprintf("%s", row)
		}
	}
	return text, nil
}

func TestExportFormatStaysTheSame(t *testing.T) {
	var got bytes.Buffer
	rows := func(yield func(reserved.ExportedRow, error) bool) {
		yield(reserved.ExportedRow{[]byte("m"), []byte("o"), []byte("k"), []byte("vv"), []byte("e")}, nil)
	}
	err := reserved.WriteExport(&got, reserved.ExportHead{Index: 7, Count: 2}, 2, rows)
	if err != nil || got.String() != goldenExport {
		t.Errorf("got %q and %v, want %q", &got, err, goldenExport)
	}
	text, err := readPasses([]byte(goldenExport))
	if text != "{7 2 []}[m o k vv e][m o k vv e]" || err != nil {
		t.Errorf("got %s and %v", text, err)
	}
}

func TestExportNamesDeclaredFields(t *testing.T) {
	const want = "tidecols\x07\x02\x02\x01a\x00\x02at\x01"
	head := reserved.ExportHead{Index: 7, Count: 2, Fields: []reserved.ExportField{
		{Name: "a"}, {Name: "at", IsTime: true},
	}}
	var got bytes.Buffer
	if err := reserved.WriteExport(&got, head, 0, nil); err != nil || got.String() != want {
		t.Errorf("got %q and %v, want %q", &got, err, want)
	}
	r, err := reserved.ReadExport(&got)
	if err != nil || fmt.Sprint(r.ExportHead) != fmt.Sprint(head) {
		t.Errorf("got %v and %v", r.ExportHead, err)
	}
}

func isDamage(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "the rows from the node are damaged")
}

func TestDamagedExportIsDetected(t *testing.T) {
	for i := range len(goldenExport) {
		if _, err := readPasses([]byte(goldenExport[:i])); !isDamage(err) {
			t.Errorf("cut at %d: got %v", i, err)
		}
		flipped := []byte(goldenExport)
		flipped[i] ^= 1
		isHead := i == len("tiderows") || i == len("tiderows")+1
		if _, err := readPasses(flipped); !isDamage(err) && !isHead {
			t.Errorf("flipped at %d: got %v", i, err)
		}
	}
}

func FuzzExportReader(f *testing.F) {
	f.Add([]byte(goldenExport))
	f.Fuzz(func(t *testing.T, stream []byte) { _, _ = readPasses(stream) })
}
