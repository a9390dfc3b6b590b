//go:build redis

package main

import (
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// The parts of random inputs, separated by |.
const (
	jsonLeaves = `null|true|false|0|-0|1|-7|0.1|1e15|1e-5|123456789012345|1234567890123456789|1.5|` +
		`4294967296|-129|1e308|1e999|0x1f|+1|01|1.|-inf|""|"a/b"|"\u00e9\ud83d\ude00"|"\t\\\u007f"|{}`
	jsonTokens = jsonLeaves + `|[|]|{|}|:|,| |"|\|\u12|\ud800|nul|-|.|e|NaN|` + "\n|\xff"
	packTokens = "\x00|\x01|\x0c|\xff|\xc0|\xc1|\xc2|\xc3|\x90|\x91|\x92|\x81|\xa1|a|\xcc|\xcd|\xd0|" +
		"\xd1|\xd9\x01|\xdc\x00\x01|\xca\x3f\xc0\x00\x00|\xcf\xff\x00\x00\x00\x00\x00\x00\x01"
	structTokens = "<|>|!|!2|!3| |x|b|B|h|H|i|I|i3|I5|l|L|T|f|d|s|c|c2|Bc0|i33"
	structValues = "0|1|2|-1|200|-70000|1.5|4294967297|1e18"
)

// inputs makes random arguments.
type inputs struct{ *rand.Rand }

// join returns 1 to most parts.
func (r inputs) join(parts string, most int) (s string) {
	list := strings.Split(parts, "|")
	for range 1 + r.IntN(most) {
		s += list[r.IntN(len(list))]
	}
	return s
}

// json returns a value whose objects have one key, because the order of several differs.
func (r inputs) json() string {
	switch r.IntN(5) {
	case 0:
		return "[" + r.json() + "," + r.json() + "]"
	case 1:
		return `{"k":` + r.json() + "}"
	}
	return r.join(jsonLeaves, 1)
}

// testLibraries gives the same random inputs to cjson, cmsgpack and struct of both.
func (s *servers) testLibraries(t *testing.T) {
	text, err := os.ReadFile("testdata/libraries.lua")
	if err != nil {
		t.Fatal(err)
	}
	r := inputs{rand.New(rand.NewPCG(1, 2))}
	var calls [][]any
	for range 1000 {
		packed := []any{"struct", r.join(structTokens, 4)}
		for range 8 {
			packed = append(packed, r.join(structValues, 1))
		}
		calls = append(calls, packed, []any{"size", r.join(structTokens, 4)},
			[]any{"decode", r.join(jsonTokens, 5)}, []any{"encode", r.json()}, []any{"pack", r.json()},
			[]any{"unpack", r.join(packTokens, 6)}, []any{"repack", r.join(packTokens, 6)},
			[]any{"limit", r.join(packTokens, 6), r.IntN(6)})
	}
	got := evaluate(t, dial(t, s.Members()[0].API, 2), string(text), calls)
	want := evaluate(t, dial(t, s.redisAddress, 2), string(text), calls)
	for i, wrong := 0, 0; i < len(calls) && wrong < 20; i++ {
		if got[i] != want[i] {
			t.Errorf("%q: got %q, want %q", calls[i], got[i], want[i])
			wrong++
		}
	}
}

// evaluate runs a script with each list of arguments.
func evaluate(t *testing.T, c *redis.Client, script string, calls [][]any) (all []any) {
	sha, p := c.ScriptLoad(t.Context(), script).Val(), c.Pipeline()
	for _, args := range calls {
		p.EvalSha(t.Context(), sha, nil, args...)
	}
	commands, err := p.Exec(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range commands {
		all = append(all, command.(*redis.Cmd).Val())
	}
	return all
}
