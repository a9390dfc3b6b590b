package behaviour

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
)

// dice returns a script whose command roll and query peek return an expression. The migration
// of a later version stores it.
func dice(version int, head, expression string) Source {
	migrations := ""
	if version > 1 {
		migrations = oneWay("migrate = function() last:set(draw()) end", "last")
	}
	return Source{Name: "dice.lua", Text: fmt.Appendf(nil, `%s
		local last = state.value("last")
		local function draw() return %s end
		return { name = "dice", version = %d, %s
		  commands = { roll = function() return draw() end },
		  queries = { peek = function() return draw() end, last = function() return last:get() end },
		}`, head, expression, version, migrations)}
}

func seededIn(t *testing.T, src Source, language uint32, seed byte) *living {
	l := newLiving(t, src)
	data, err := EncodeInstallIn(src, language)
	l.want(WithSeed(must(t, data, err), Seed{seed}), "{")
	return l
}

func TestEveryWayToRandomNumbersFollowsTheSeed(t *testing.T) {
	for expression, head := range map[string]string{
		"math.random(2^53)":      "",
		"ctx.random(2^53)":       "",
		"m.random(2^53)":         "local m = math",
		"c.random(2^53)":         "local c = ctx",
		"r(2^53)":                "local r = math['random']",
		"math[k .. 'dom'](2^53)": "local k = 'ran'",
		"compile(text, env)()":   "local text, env = 'return m.random()', { m = math }",
	} {
		for language, isSecret := range map[uint32]bool{12: false, 13: true} {
			roll := func(seed byte) string {
				l := seededIn(t, dice(1, head, expression), language, seed)
				return l.call("roll") + l.call("roll")
			}
			if a, twin, b := roll(1), roll(1), roll(2); a != twin || (a != b) != isSecret {
				t.Errorf("%s in version %d: got %s and %s, and %s with another seed", expression,
					language, a, twin, b)
			}
		}
	}
	if l := seededIn(t, dice(1, "", "require('math').random()"), 13, 1); !l.Draws() {
		t.Error("a script that requires math has no key")
	}
}

// TestRandomNumbersAreTheDocumentedHash follows their definition, which never changes.
func TestRandomNumbersAreTheDocumentedHash(t *testing.T) {
	const five = "{ ctx.random(2^20), ctx.random(2^20), ctx.random(2^20), ctx.random(2^20), " +
		"ctx.random(2^20) }"
	l, seed := seededIn(t, dice(1, "", "table.concat("+five+", ' ')"), 13, 1), Seed{1}
	key, e := sha256.Sum256(seed[:]), commandEntry(2, nil)
	want := func(secret []byte) string {
		var numbers []string
		for x := requests.SeedOf(&e, 0); len(numbers) < 5; {
			x += 0x9e3779b97f4a7c15
			z := (x ^ x>>30) * 0xbf58476d1ce4e5b9
			z = (z ^ z>>27) * 0x94d049bb133111eb
			block := sha256.Sum256(binary.BigEndian.AppendUint64(secret, z^z>>31))
			for at := 24; at >= 0; at -= 8 {
				numbers = append(numbers, fmt.Sprint(1+binary.BigEndian.Uint64(block[at:])%(1<<20)))
			}
		}
		return `"` + strings.Join(numbers[:5], " ") + `"`
	}
	l.want(encode(t, "roll"), want(binary.BigEndian.AppendUint64(key[:], 2)))
	l.wantAnswer(want(append(key[:], 0)), "peek")
}

func TestDrawsOfOneKindDoNotMoveAnother(t *testing.T) {
	const head = "local random = state.random()"
	plain := seededIn(t, dice(1, head, "random:token()"), 12, 1)
	mixed := seededIn(t, dice(1, head, "ctx.random(9) and math.random() and random:token()"), 13, 1)
	quiet := seededIn(t, dice(1, "", "ctx.random(2^53)"), 13, 1)
	asked := seededIn(t, dice(1, head, "ctx.random(2^53)"), 13, 1)
	for range 3 {
		mixed.ask("peek")
		mixed.want(encode(t, "roll"), plain.call("roll"))
		asked.ask("peek")
		asked.want(encode(t, "roll"), quiet.call("roll"))
		asked.restart()
	}
}

func TestScriptThatDoesNotDrawHasNoKey(t *testing.T) {
	src := dice(1, "-- math.random", "math.floor(ctx.time())")
	a, b := seededIn(t, src, 13, 1), seededIn(t, src, 13, 2)
	if a.Draws() || a.Digest() != b.Digest() {
		t.Errorf("Draws is %t; the digests are %x and %x", a.Draws(), a.Digest(), b.Digest())
	}
	if installedIn(t, NewestKV(), 13).Draws() {
		t.Error("the machine kv draws")
	}
}

func TestPushAndUpgradeToVersion13BringAKey(t *testing.T) {
	first, second := dice(1, "", "math.random(2^53)"), dice(2, "", "math.random(2^53)")
	seen := map[string]bool{}
	for range 2 {
		pushed, upgraded := installedIn(t, first, 12), installedIn(t, first, 12)
		pushed.want(pushed.pushNewest(second), "{")
		upgraded.upgradeTo(13)
		seen[pushed.ask("last")], seen[upgraded.call("roll")] = true, true
	}
	if len(seen) != 4 {
		t.Errorf("got %v, want 4 different numbers", seen)
	}
}

func TestRandomNumbersWithoutAKeyAreRefused(t *testing.T) {
	l := installedIn(t, dice(1, "", "1"), 13)
	l.wantNoTrace(pushOver(t, l.Machine, dice(2, "", "math.random()")), "refused: the script draws")
	m, err := New(dice(1, "", "math.random()"), Config{Language: 13})
	if err != nil {
		t.Fatal(err)
	}
	l = &living{Machine: m, t: t}
	if got := l.call("roll"); !strings.Contains(got, "set Config.Seed") {
		t.Errorf("got %s without a seed", got)
	}
	l.want(EncodeSeed(), "true")
	l.want(encode(t, "roll"), "0.")
}

func TestUpgradeToVersion12TakesNoSeed(t *testing.T) {
	l := installedIn(t, dice(1, "", "1"), 11)
	hash := scriptOf(l.Machine).Hash
	l.wantNoTrace(encode(t, "@upgrade", 12, hash[:], hash[:]), "bad_arguments")
}
