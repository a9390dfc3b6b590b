//go:build redis

package main

import (
	"context"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// moreWords has the capital letters of bits.txt, databases.txt and lists.txt.
var moreWords = map[string]string{
	"A": "wrap sat fail", "D": "0 0 1 1 15 16", "J": "-70 -17 -9 -8 -1 0 3 7 8 9 16 30 200",
	"Q": "0 1 7 8 13 70 200 #0 #1 #3 -1", "U": "bit bit byte", "Y": "and or xor not",
	"I": "u1 i1 u4 i5 u8 i8 u31 i32 u32 i33 u53 u63 i63 i64 i64 u64",
	"C": "0 1 -1 7 -100 255 4294967296 -4294967297 9007199254740993 9223372036854775807 " +
		"-4611686018427387904 4611686018427387904",
}

// longWords replace keys and elements by some that are stored in other forms. Many begin alike.
func longWords() map[string]string {
	x := func(n int, ends ...string) (list string) {
		for _, end := range ends {
			list += " " + strings.Repeat("b", n) + end
		}
		return list
	}
	values := "a c 1 \xff a\xfe1" + x(5000, "a", "b", "c", "d") + x(984, "", "a", "c") + x(300, "") +
		x(4096, "") + x(1024, "")
	bounds := "- + [a (c"
	for _, v := range strings.Fields(values)[5:] {
		bounds += " [" + v + " (" + v
	}
	keys := x(5000, "1", "2") + x(4090, "1") + " \xff\xff\xff\xff\xff\xff\xff\xff\x01t1"
	all := map[string]string{"V": values, "X": bounds, "G": "* bb* *1 \xff*"}
	for _, letter := range []string{"T", "H", "L", "S", "Z", "K"} {
		all[letter] = words[letter] + " " + words[letter] + keys
	}
	return all
}

// generator makes random commands from forms.
type generator struct {
	*rand.Rand
	first []string // more commands that begin a round
	forms []string
	words map[string]string
}

// newGenerator reads files of testdata. Its words are the usual ones, unless they are replaced.
func newGenerator(t *testing.T, replaced map[string]string, files ...string) *generator {
	g := &generator{Rand: rand.New(rand.NewPCG(1, 2)), words: maps.Clone(words)}
	maps.Copy(g.words, moreWords)
	maps.Copy(g.words, replaced)
	for _, file := range files {
		text, err := os.ReadFile("testdata/" + file + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		g.forms = append(g.forms,
			strings.FieldsFunc(string(text), func(r rune) bool { return r == ';' || r == '\n' })...)
	}
	return g
}

// lines returns n commands.
func (g *generator) lines(n int) (lines []string) {
	for range n {
		line := strings.Fields(g.forms[g.IntN(len(g.forms))])
		for i, word := range line {
			if choices := strings.Fields(g.words[word]); len(choices) > 0 {
				line[i] = choices[g.IntN(len(choices))]
			}
		}
		lines = append(lines, strings.Join(line, " "))
	}
	return lines
}

// round returns n commands, after some that fill database 0 anew.
func (g *generator) round(n int) []string {
	lex := "zadd lex"
	for _, v := range strings.Fields(g.words["V"]) {
		lex += " 0 " + v
	}
	return slices.Concat([]string{
		"flushall", "set t1 5", "hset h1 a 1 b x", "rpush l1 a b a 1", "sadd s1 a b 1",
		"zadd z1 1 a 1 b 2 c", lex, "copy lex z2",
	}, g.first, g.lines(n), []string{"select 0"})
}

// testForms compares the replies for bits, databases, long lists, and long keys and elements.
func (s *servers) testForms(t *testing.T) {
	ours, theirs := dial(t, s.Members()[0].API, 3), dial(t, s.redisAddress, 3)
	ones := map[string]string{"V": "a 0123456789abcdefghijklm \x00\x00 \xff\xff\xff"}
	short := map[string]string{"L": "l1 l2"}
	mixed := map[string]string{"L": "l1 l2", "V": "a b " + strings.Repeat("c", 257)}
	for name, g := range map[string]*generator{
		"bits":       newGenerator(t, ones, "bits"),
		"databases":  newGenerator(t, nil, "forms", "databases", "databases"),
		"lists":      newGenerator(t, short, "lists"),
		"long items": newGenerator(t, mixed, "lists"),
		"long":       newGenerator(t, longWords(), "forms", "databases"),
	} {
		t.Run(name, func(t *testing.T) {
			for i := 0; i < 150 && !t.Failed(); i++ {
				compare(t, ours, theirs, g.round(100))
			}
		})
	}
}

// testNotifications compares the messages that each command causes.
func (s *servers) testNotifications(t *testing.T) {
	ours, theirs := dial(t, s.Members()[0].API, 3), dial(t, s.redisAddress, 3)
	g, streams := newGenerator(t, nil, "forms", "forms", "bits", "databases"), newStreamGenerator(t)
	got, want := listen(t, ours), listen(t, theirs)
	for i := 0; i < 150 && !t.Failed(); i++ {
		var lines []string
		for _, line := range append(g.round(100), streams.round(30)...) {
			lines = append(lines, line, "publish __key_end line")
		}
		compare(t, ours, theirs, lines)
		for line := range slices.Chunk(lines, 2) {
			if a, b := got(), want(); !slices.Equal(a, b) {
				t.Errorf("%s: got %q, want %q", line[0], a, b)
			}
		}
	}
}

// listen turns notifications on. It returns a function that reads them up to the next __key_end.
func listen(t *testing.T, c *redis.Client) func() []string {
	const setting = "notify-keyspace-events"
	subscriber := c.PSubscribe(t.Context(), "__key*")
	if _, err := subscriber.Receive(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := c.ConfigSet(t.Context(), setting, "KEAn").Err(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = subscriber.Close()
		c.ConfigSet(context.Background(), setting, "")
	})
	return func() (messages []string) {
		for {
			m, err := subscriber.ReceiveMessage(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if m.Channel == "__key_end" {
				return messages
			}
			messages = append(messages, m.Channel+" "+m.Payload)
		}
	}
}

// testWatch compares whether EXEC runs after some commands of another client.
func (s *servers) testWatch(t *testing.T) {
	ours, theirs := dial(t, s.Members()[0].API, 3), dial(t, s.redisAddress, 3)
	g := newGenerator(t, nil, "forms", "databases")
	for i := 0; i < 500 && !t.Failed(); i++ {
		before, key := g.round(10), strings.Fields(words["K"])[g.IntN(10)]
		between := append(g.lines(6), "select 0")
		runs := func(c *redis.Client) error {
			replies(t, c, before)
			return c.Watch(t.Context(), func(tx *redis.Tx) error {
				replies(t, c, between)
				_, err := tx.TxPipelined(t.Context(), func(p redis.Pipeliner) error {
					return p.DBSize(t.Context()).Err()
				})
				return err
			}, key)
		}
		if got, want := runs(ours), runs(theirs); got != want {
			t.Errorf("watch %s; %q: got %v, want %v", key, between, got, want)
		}
	}
}
