package jsonvalue_test

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// drawn returns JSON that is rich in null and empty tables. Keys are in order, so it is what Append
// writes, unless it may have integer keys.
func drawn(r *rand.Rand, depth int, hasIntegers bool) string {
	scalars := []string{"null", "null", "{}", "[]", "128", "192", `"À"`, "true", "0.5"}
	if depth == 0 || r.IntN(4) == 0 {
		return scalars[r.IntN(len(scalars))]
	}
	form, keys := r.IntN(3), strings.Split(`"a" "b" "c" "d" "e" "f" "g" "h" "i" "j" "k" "l" "m" "n" `+
		`"o" "p" "q"`, " ")
	keys = keys[:[]int{1, 2, 3, 17}[r.IntN(4)]]
	if form == 2 && hasIntegers {
		keys = []string{"1", "2", `"a"`}[:1+r.IntN(3)]
	}
	var parts []string
	for _, key := range keys {
		switch v := drawn(r, depth-1, hasIntegers); {
		case form == 0:
			parts = append(parts, v)
		case form == 2 && hasIntegers:
			parts = append(parts, "["+key+","+v+"]")
		default:
			parts = append(parts, key+":"+v)
		}
	}
	switch all := strings.Join(parts, ","); {
	case form == 0:
		return "[" + all + "]"
	case form == 2 && hasIntegers:
		return `{"@map":[` + all + "]}"
	default:
		return "{" + all + "}"
	}
}

func TestExactFormKeepsEveryDocument(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for range 2000 {
		text := drawn(r, 3, false)
		exact, err := jsonvalue.Exact(0).Parse(nil, []byte(text))
		back, _ := jsonvalue.Append(nil, exact)
		decoded, _ := value.ToAny(exact)
		again, _ := value.FromAnyExact(nil, decoded)
		if err != nil || string(back) != text || value.Check(exact) != nil || !bytes.Equal(again, exact) {
			t.Fatalf("%s: got %s, %x and %x, %v", text, back, exact, again, err)
		}
	}
}

func TestOlderLanguagesGetTheBytesOfParse(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 0))
	for range 2000 {
		text := []byte(drawn(r, 3, true))
		want, _ := jsonvalue.Parse(nil, text)
		exact, err := jsonvalue.Exact(0).Parse(nil, text)
		got := jsonvalue.For(jsonvalue.ExactFrom-1, exact)
		if err != nil || !bytes.Equal(got, want) || jsonvalue.IsPlain(exact) != bytes.Equal(exact, want) {
			t.Fatalf("%s: got %x and %v, want %x", text, got, err, want)
		}
	}
}

func FuzzPlain(f *testing.F) {
	for _, seed := range []string{
		"\x81\xa1a\xc0", "\x82\x01\x80\xa1a\xc0", "\x81\xc0", "\x81\x91\x01\xc0", "\x81\x80\x01",
		strings.Repeat("\x91", 1000) + "\x80",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if plain := jsonvalue.Plain(data); !jsonvalue.IsPlain(plain) || len(plain) > len(data) {
			t.Errorf("%x: got %x", data, plain)
		}
	})
}
