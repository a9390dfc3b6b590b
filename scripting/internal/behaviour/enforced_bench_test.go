package behaviour

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// comparedTypes has a comment for each line of the compared scripts that matches a pattern.
var comparedTypes = map[string]string{
	`local kv =`:       "---@type tidelock.Map<string>",
	`local balances =`: "---@type tidelock.Map<integer>",
	`local orders =`: "---@type tidelock.Map<{ customer: string, placed: integer, " +
		`state: "open"|"paid", item: string, count: integer }>`,
	`put =`:      "---@param key string\n---@param value string",
	`put_all =`:  "---@param items table",
	`get =`:      "---@param key string",
	`transfer =`: "---@param from string\n---@param to string\n---@param amount integer",
	`total =`:    "---@param accounts string[]",
	`place =`:    "---@param customer string\n---@param item string\n---@param count integer",
}

// BenchmarkEnforcedTypes runs the loads of lab/compare with all their types declared, in a version
// of the language that ignores them and in one that enforces them. admit is what a leader adds.
func BenchmarkEnforcedTypes(b *testing.B) {
	random := rand.New(rand.NewPCG(1, 2))
	key := func() any { return fmt.Sprintf("key-%08d", random.IntN(loadKeys)) }
	bank, shop := string(comparedSource(b).Text), strings.Replace(orderBook, "{ place", "{\nplace", 1)
	commands := map[string]func(int) []byte{
		"put":      func(int) []byte { return encode(b, "put", key(), strings.Repeat("v", 128)) },
		"transfer": func(int) []byte { return encode(b, "transfer", key(), key(), 1) },
		"place":    func(int) []byte { return encode(b, "place", key(), "tea", 1) },
	}
	queries := map[string]func() []byte{
		"get": func() []byte { return encode(b, "get", key()) },
		"total": func() []byte {
			accounts := make([]any, 20)
			for i := range accounts {
				accounts[i] = key()
			}
			return encode(b, "total", accounts)
		},
	}
	for _, language := range []uint32{12, 13} {
		run := func(name, text string, load func(*testing.B, *Machine)) {
			for pattern, comment := range comparedTypes {
				text = regexp.MustCompile(`(?m)^ *`+pattern).ReplaceAllString(text, comment+"\n$0")
			}
			b.Run(fmt.Sprint(name, "/", language), func(b *testing.B) {
				m, err := New(Source{Name: "typed.lua", Text: []byte(text)}, Config{Language: language})
				if err != nil {
					b.Fatal(err)
				}
				load(b, m)
			})
		}
		for name, text := range map[string]string{"put": bank, "transfer": bank, "place": shop} {
			run(name, text, func(b *testing.B, m *Machine) { applyInBatches(b, m, commands[name]) })
		}
		for name, query := range queries {
			run(name, bank, func(b *testing.B, m *Machine) { queryInBatches(b, m, query) })
		}
		run("admit", bank, func(b *testing.B, m *Machine) {
			var f *core.Failure
			for call := commands["transfer"](0); f == nil && b.Loop(); {
				f = m.Admit(call)
			}
		})
	}
}
