package script

import (
	"fmt"
	"slices"
	"strings"
)

// release is a version of the script of TestDeploysAgainstAModel. The script stores an amount for
// each key twice: in the checked map orders, whose form convert changes, and in the map prices,
// whose scale migrate changes. Its query reads both as they are, so a row of another form gives a
// wrong amount.
type release struct {
	parent  *release
	version int
	serial  int // tells releases with the same number apart
	kind    string
	carries bool // it keeps the steps of convert and migrate of all its ancestors

	unit, scale int      // the factors of the amounts in orders and in prices
	tag         string   // the value of that field, in Lua
	optional    []string // the added fields that only an update sets
	required    []string
	convert     string // its own step; empty: none
	migrate     string // likewise
	isGuarded   bool   // its own step of migrate tests from
	isSlow      bool   // convert takes a whole step for the first row, so it can be left half done

	source string
	count  *int // of all releases so far
}

// The kinds of releases. A push of a harmful one to a machine with rows must be refused.
var (
	goodKinds = []string{
		"plain", "optional", "optional", "required", "retype", "unit", "unit", "scale", "scale",
	}
	harmfulKinds = []string{"erasing convert", "erasing migrate", "failing migrate", "misfit"}
)

func firstRelease(isSlow bool) *release {
	r := &release{version: 1, kind: "plain", unit: 1, scale: 1, tag: "1", isSlow: isSlow}
	r.source, r.count = r.text(), new(int)
	return r
}

// next returns a release that follows r.
func (r *release) next(version int, kind string, carries, isGuarded bool) *release {
	n := *r
	n.parent, n.version, n.kind, n.carries, n.isGuarded = r, version, kind, carries, isGuarded
	n.convert, n.migrate = "", ""
	*r.count++
	n.serial = *r.count
	const rescale = "for k, p in prices:pairs() do prices:set(k, p / %d * %d) end"
	switch field := fmt.Sprint(kind, version); kind {
	case "optional":
		n.optional = append(slices.Clone(r.optional), field)
	case "required":
		n.required, n.convert = append(slices.Clone(r.required), field), "o."+field+" = 1"
	case "retype":
		n.tag = map[string]string{"1": `"a"`, `"a"`: "1"}[r.tag]
		n.convert = "o.tag = " + n.tag
	case "unit":
		n.unit = version
		n.convert = fmt.Sprintf("if o.unit == %d then o.total, o.unit = o.total / %[1]d * %d, %[2]d end",
			r.unit, n.unit)
	case "scale":
		n.scale, n.migrate = version, fmt.Sprintf(rescale, r.scale, version)
	case "erasing convert":
		n.convert = "o.total = o.totl or 0"
	case "erasing migrate":
		n.migrate = fmt.Sprintf(rescale, 1, 0)
	case "failing migrate":
		n.migrate = `for k in prices:pairs() do prices:set(k, 1) fail("no", "not this row") end`
	case "misfit":
		n.required = append(slices.Clone(r.required), field)
	}
	n.source = n.text()
	return &n
}

func (r *release) String() string {
	if r.carries {
		return fmt.Sprintf("version %d (#%d, %s, with all earlier steps)", r.version, r.serial, r.kind)
	}
	return fmt.Sprintf("version %d (#%d, %s)", r.version, r.serial, r.kind)
}

// lineage returns the ancestors of r and then r.
func (r *release) lineage() []*release {
	if r == nil {
		return nil
	}
	return append(r.parent.lineage(), r)
}

// since returns the releases after an ancestor up to r. ok is false if it is neither that nor r.
func (r *release) since(ancestor *release) (_ []*release, ok bool) {
	all := r.lineage()
	at := slices.Index(all, ancestor)
	return all[at+1:], at >= 0
}

// steps returns the statements of convert and migrate.
func (r *release) steps() (convert, migrate []string) {
	for _, a := range r.lineage() {
		if a != r && !r.carries {
			continue
		}
		if a.convert != "" {
			convert = append(convert, a.convert)
		}
		if a.migrate != "" && (r.carries || r.isGuarded) {
			migrate = append(migrate, fmt.Sprintf("if from < %d then %s end", a.version, a.migrate))
		} else if a.migrate != "" {
			migrate = append(migrate, a.migrate)
		}
	}
	return convert, migrate
}

func (r *release) rewrites() bool {
	convert, migrate := r.steps()
	return len(convert)+len(migrate) > 0
}

const shopScript = `-- %[1]v
---@class Order
---@field total integer
---@field unit integer
%[2]s
---@type tidelock.Map<Order>
local orders = state.map("orders", { checked = true })
local prices = state.map("prices")
return { name = "shop", version = %[3]d,
  commands = {
    put = function(k, n)
      orders:set(k, { total = n * %[4]d, unit = %[4]d, %[6]s })
      prices:set(k, n * %[5]d)
    end,
    add = function(k, n)
      local o = orders:get(k)
      o.total = o.total + n * %[4]d %[7]s
      orders:set(k, o)
      prices:set(k, prices:get(k) + n * %[5]d)
    end,
  },
  queries = { amounts = function()
    local all = ""
    for k, o in orders:pairs() do
      all = all .. k .. "=" .. o.total / %[4]d .. "," .. prices:get(k) / %[5]d .. " "
    end
    return all
  end },
  invariant = function()
    for k, o in orders:pairs() do
      if o.total <= 0 or prices:get(k) <= 0 then return false end
    end
    return true
  end,
%[8]s}
`

func (r *release) text() string {
	class := "---@field tag " + map[string]string{"1": "integer", `"a"`: "string"}[r.tag] + "\n"
	put, add := "tag = "+r.tag, ""
	for _, field := range r.optional {
		class, add = class+"---@field "+field+"? integer\n", add+" o."+field+" = 1"
	}
	for _, field := range r.required {
		class, put = class+"---@field "+field+" integer\n", put+", "+field+" = 1"
	}
	return fmt.Sprintf(shopScript, r, class, r.version, r.unit, r.scale, put, add, r.functions())
}

// functions returns convert, migrate and rollback, as far as the release has them. The last takes
// back the changes of unit and scale, and none of the class.
func (r *release) functions() (text string) {
	convert, migrate := r.steps()
	if len(convert) > 0 && r.isSlow {
		convert = append(convert, `if k == "a" then for _ = 1, 250000 do end end`)
	}
	if len(convert) > 0 {
		text += "  convert = { orders = function(o, k)\n    " + strings.Join(convert, "\n    ") +
			"\n    return o\n  end },\n"
	}
	if len(migrate) > 0 {
		text += "  migrate = function(from)\n    " + strings.Join(migrate, "\n    ") + "\n  end,\n"
	}
	if r.kind != "unit" && r.kind != "scale" && !r.carries {
		return text
	}
	text += "  rollback = function(to)\n    local unit, scale\n"
	for _, a := range r.parent.lineage() {
		text += fmt.Sprintf("    if to >= %d then unit, scale = %d, %d end\n", a.version, a.unit, a.scale)
	}
	return text + fmt.Sprintf(`    for k, o in orders:pairs() do
      o.total, o.unit = o.total / %d * unit, unit
      orders:set(k, o)
      prices:set(k, prices:get(k) / %d * scale)
    end
  end,
`, r.unit, r.scale)
}
