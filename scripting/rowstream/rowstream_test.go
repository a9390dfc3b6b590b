package rowstream

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
)

// golden is a stream with two passes over one row.
const golden = "tiderows\x07\x02" + pass + pass

const pass = "\x01\x01m\x01o\x01k\x02vv\x01e" + "\x00\x3a\xd8\xfb\xbd"

// read returns the head and the rows of two passes.
func read(stream []byte) (text string, err error) {
	r, err := NewReader(bytes.NewReader(stream))
	if err != nil {
		return "", err
	}
	text = fmt.Sprint(r.Head)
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

func TestFormatStaysTheSame(t *testing.T) {
	var got bytes.Buffer
	err := Write(&got, Head{7, 2}, 2, func(yield func(Row, error) bool) {
		yield(Row{[]byte("m"), []byte("o"), []byte("k"), []byte("vv"), []byte("e")}, nil)
	})
	if err != nil || got.String() != golden {
		t.Errorf("got %q and %v, want %q", &got, err, golden)
	}
	if text, err := read([]byte(golden)); text != "{7 2}[m o k vv e][m o k vv e]" || err != nil {
		t.Errorf("got %s and %v", text, err)
	}
}

func TestDamageIsDetected(t *testing.T) {
	for i := range len(golden) {
		if _, err := read([]byte(golden[:i])); !errors.Is(err, ErrFormat) {
			t.Errorf("cut at %d: got %v", i, err)
		}
		flipped := []byte(golden)
		flipped[i] ^= 1
		isHead := i == len(magic) || i == len(magic)+1
		if _, err := read(flipped); !errors.Is(err, ErrFormat) && !isHead {
			t.Errorf("flipped at %d: got %v", i, err)
		}
	}
}

func FuzzReader(f *testing.F) {
	f.Add([]byte(golden))
	f.Fuzz(func(t *testing.T, stream []byte) { _, _ = read(stream) })
}
