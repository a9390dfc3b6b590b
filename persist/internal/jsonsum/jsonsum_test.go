package jsonsum

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"
)

const (
	object = `{"format":1,"last":7}` + "\n"
	golden = `{"crc64":"d98aed96475e24fa","format":1,"last":7}` + "\n"
)

func TestChecksumIsAMemberOfTheObject(t *testing.T) {
	if got := Add([]byte(object)); string(got) != golden || !json.Valid(got) {
		t.Errorf("got %s, want %s", got, golden)
	}
	for _, content := range []string{golden, object} {
		if got, err := Strip([]byte(content)); err != nil || string(got) != object {
			t.Errorf("%s: got %s, %v", content, got, err)
		}
		if got, ok := Correct([]byte(content)); ok {
			t.Errorf("%s was corrected to %s", content, got)
		}
	}
}

func flipped(content []byte, bit int) []byte {
	content = slices.Clone(content)
	content[bit/8] ^= 1 << (bit % 8)
	return content
}

func TestEachFlippedBitIsDetectedAndCorrected(t *testing.T) {
	for bit := range 8 * len(golden) {
		damaged := flipped([]byte(golden), bit)
		if got, err := Strip(damaged); err == nil && json.Valid(got) {
			t.Errorf("%q passes", damaged)
		}
		if got, ok := Correct(damaged); !ok || string(got) != golden {
			t.Errorf("%q: got %q, %v", damaged, got, ok)
		}
	}
}

func TestTwoFlippedBitsAreNotCorrected(t *testing.T) {
	for bit := range 8 * len(golden) {
		for other := bit + 1; other < 8*len(golden); other += 13 {
			damaged := flipped(flipped([]byte(golden), bit), other)
			if got, ok := Correct(damaged); ok {
				t.Errorf("%q was corrected to %q", damaged, got)
			}
		}
	}
}

func FuzzCorrect(f *testing.F) {
	f.Add([]byte(object))
	f.Add(flipped([]byte(golden), 300))
	f.Fuzz(func(t *testing.T, content []byte) {
		if intact, ok := Correct(content); ok {
			got, err := Strip(intact)
			if err != nil || !bytes.Equal(Add(got), intact) || distance(intact, content) != 1 {
				t.Errorf("%q was corrected to %q: %v", content, intact, err)
			}
		}
	})
}
