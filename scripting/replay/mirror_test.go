package replay_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

// nestedScript runs lists of operations on owners and their inner maps. Each line with the mark
// "--+" belongs only to the candidate. That repeats each write in maps of its own, and fails if
// those are not equal to the others.
const nestedScript = `
local owners = state.map("owners", { expires = true })
local shared = SHARED
--+ local copies, tags = state.map("copies", { of = owners }), state.map("tags", { of = owners })
--+ local twins = state.map("twins", { expires = true })
--+ local within = state.map("within", { of = twins })

local function operate(top, inner, verb, a, b)
  if verb == "create" then top:set(a, 1)
  elseif verb == "delete" then top:delete(a)
  elseif verb == "rename" then top:rename(a, b)
  elseif verb == "clear" then top:remove({ skip = 0 })
  elseif verb == "expire" then top:expire(a, ctx.time() + 3)
  elseif verb == "many" then for i = 1, 70 do top:set("k" .. i, 1) end
  elseif inner and top:has(a) then inner(a, verb, b) end
end

local function on(map)
  return function(a, verb, b)
    if verb == "set" then map:of(a):set(b, ctx.index())
    elseif verb == "unset" then map:of(a):delete(b)
    elseif verb == "fill" then for i = 1, 70 do map:of(a):set(i, i) end
    elseif verb == "empty" then map:of(a):remove({ skip = 0 }) end
  end
end

return { name = "nested", version = 1,
  commands = {
    run = function(list)
      for _, o in ipairs(list) do
        --+ if o[1] == "tag" and owners:has(o[2]) then tags:of(o[2]):set(o[3], 1) end
        --+ operate(twins, on(within), unpack(o))
        --+ if o[1] ~= "rename" then operate({ has = function(_, k) return owners:has(k) end,
        --+   set = type, delete = type, remove = type, expire = type }, on(copies), unpack(o)) end
        operate(owners, shared and on(shared), unpack(o))
      end
    end,
    spin = function() while true do end end,
  },
  queries = { dump = function()
    local all = {}
    --+ assert(json.encode(twins:keys()) == json.encode(owners:keys()))
    for key in owners:pairs() do
      all[key] = shared and shared:of(key):range() or true
      --+ local rows = json.encode(within:of(key):range())
      --+ assert(rows == json.encode(copies:of(key):range()))
      --+ assert(not shared or rows == json.encode(all[key]))
      --+ assert(twins:expires(key) == owners:expires(key))
    end
    return all
  end },
  limits = { steps = 500000 },
}`

// nestedTape returns a random log of nestedScript, with the query dump after each call.
func nestedTape(t *testing.T, shared string, language uint32, rng *rand.Rand) *tape {
	p := newTape(t, tapeSource(t, nestedScript, "SHARED", shared), language)
	pick := func(texts ...string) string { return texts[rng.IntN(len(texts))] }
	for range 80 {
		var items []batch.Item
		for range 1 + rng.IntN(3) {
			var list []any
			for range 1 + rng.IntN(4) {
				verb := pick("create", "create", "create", "set", "set", "tag", "tag", "rename", "delete",
					pick("unset", "expire", "expire", "fill", "empty", pick("many", "clear", "clear")))
				list = append(list, []any{verb, pick("a", "b", "c"), pick("a", "b", "c")})
			}
			items = append(items, p.command("run", list), p.query("dump"))
		}
		if rng.IntN(40) == 0 {
			items = append(items, p.command("spin"))
		}
		p.add(tapeBatch(rng.IntN(2) == 0, items...))
		p.advance(1)
	}
	return p
}

func TestMapsOfTheCandidateFollowTheirOwners(t *testing.T) {
	onlyOwnMaps := regexp.MustCompile(
		`^\d+ run: ((copies|tags|(the expiry in )?twins|within)(, |$))+$`)
	for seed := *workloadSeed; seed < *workloadSeed+*workloadSeeds; seed++ {
		for i, shared := range []string{"nil", `state.map("shared", { of = owners })`} {
			language := scripting.NewestLanguage - uint32(seed+uint64(i)-1)%5 // from 6 on
			t.Run(fmt.Sprint("seed ", seed, " language ", language, " ", i), func(t *testing.T) {
				p := nestedTape(t, shared, language, rand.New(rand.NewPCG(seed, 2)))
				p.isNeutral()
				r := p.compare(tapeSource(t, strings.ReplaceAll(string(p.src.Text), "--+", "")), 1)
				if r.err != nil || r.Differ == 0 {
					t.Fatalf("got %+v", r)
				}
				for i, call := range r.calls {
					if !onlyOwnMaps.MatchString(call) {
						t.Fatalf("got %s", r.details[i])
					}
				}
			})
		}
	}
}

func TestOwnersFromMigrateKeepTheirRows(t *testing.T) {
	p := newTape(t, tapeSource(t, `
local owners = state.map("owners")
local items = state.map("items", { of = owners })
return { name = "s", version = 1, commands = {
  create = function(key) owners:set(key, 1) end,
  add = function(key) items:of(key):set(key, 1) return items:of(key):keys() end,
} }`), scripting.NewestLanguage)
	p.call("create", "a")
	p.call("create", "b")
	p.call("add", "b") // it makes the first id of its entry, as migrate does
	p.call("add", "a")
	p.differs(p.edited("return {", `local tags = state.map("tags", { of = owners }) return {`,
		"version = 1,", `version = 2, migrations = { { name = "tag", rollback = false,
		  migrate = function() if owners:has("a") then tags:of("a"):set("tag", 1) end end } },`,
		"items:of(key):set", `assert(tags:of(key):has("tag") == (key == "a")) items:of(key):set`), 3)
}
