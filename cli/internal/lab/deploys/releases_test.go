package deploys

import (
	"fmt"
	"slices"
	"strings"
)

// kind is what a migration does.
type kind string

const (
	converts   kind = "converts" // scales the amount of each order
	migrates   kind = "migrates" // scales the amounts of migratedKeys
	both       kind = "both"     // does the two, in that order
	addsNote   kind = "note"     // gives each order a field
	erases     kind = "erases"   // removes the field phone
	scalesFee  kind = "fee"
	dropsCarts kind = "carts"
	setsAlarm  kind = "alarm" // sets a timer if order 1 exists, and keeps its id in alarms
	seeds      kind = "seeds" // adds a row, also to an empty machine
)

// reverse is how a migration goes back.
type reverse string

const (
	right  reverse = ""
	oneWay reverse = ",one-way"
	idle   reverse = ",idle" // it forgets the amount, the note or the timer
)

// migratedKeys are the orders that migrate changes. The last lies near the end of a large map.
var migratedKeys = []int{1, 3, 5, largeRows - 1}

// work is all that the id of a migration depends on.
type work struct {
	name    string
	kind    kind
	reverse reverse
	factor  int64 // a local of the script, outside the functions
	addend  int64 // a literal within them
	note    int   // the number in the name of the field that it adds
}

// migration is an entry of the list of a release.
type migration struct {
	work
	since    int
	discards bool   // it names what it loses
	id       string // set if it is retired
}

func (m migration) String() string {
	text := m.name + ":" + string(m.kind) + string(m.reverse)
	if m.factor != 0 {
		text += fmt.Sprintf("(%dx+%d)", m.factor, m.addend)
	}
	if m.discards {
		text += ",discards"
	}
	if m.id != "" {
		text += ",retired"
	}
	return text
}

// scale is the function on amounts. It is not idempotent, and different ones seldom commute.
func (m migration) scale(amount int64) int64 { return amount*m.factor + m.addend }

func (m migration) field() string { return fmt.Sprint("note", m.note) }

func (m migration) hasConvert() bool {
	return m.kind == converts || m.kind == both || m.kind == addsNote || m.kind == erases
}

// scalings returns how often m scales the amount of an order.
func (m migration) scalings(key int) (n int) {
	if m.kind == converts || m.kind == both {
		n++
	}
	if (m.kind == migrates || m.kind == both) && slices.Contains(migratedKeys, key) {
		n++
	}
	return n
}

// release is a version of the script.
type release struct {
	version    int
	serial     int         // tells releases with the same number apart
	migrations []migration // all that its data has had
	unlisted   int         // the first so many are work of 0.9 that its list leaves out
	isOld      bool        // it is in language 12, and has the last migration as old fields
	hasFee     bool
	hasCarts   bool
}

// oldWork is what versions 1 to 3 have done, before scripts had a list.
var oldWork = []migration{
	{work: work{name: "start"}, since: 1},
	{work: work{name: "v2", kind: migrates, factor: 3, addend: 1}, since: 2},
	{work: work{name: "v3", kind: addsNote}, since: 3},
}

func (r *release) String() string { return fmt.Sprintf("version %d (%s)", r.version, r.file()) }

func (r *release) file() string { return fmt.Sprintf("r%d.lua", r.serial) }

func (r *release) list() []migration {
	if r.isOld {
		return nil
	}
	return r.migrations[r.unlisted:]
}

func (r *release) has(k kind) bool {
	return slices.ContainsFunc(r.migrations, func(m migration) bool { return m.kind == k })
}

// row returns an order in the form of r.
func (r *release) row(key int, o order) map[string]any {
	row, amount := map[string]any{}, o.euros
	for _, m := range r.migrations {
		for range m.scalings(key) {
			amount = m.scale(amount)
		}
		if m.kind == addsNote {
			row[m.field()] = map[bool]string{true: "typed"}[slices.Contains(o.typed, m.note)]
		}
	}
	row["amount"] = amount
	if o.hasPhone {
		row["phone"] = "555"
	}
	return row
}

// fee returns a fee in the form of r.
func (r *release) fee(amount int64) int64 {
	for _, m := range r.migrations {
		if m.kind == scalesFee {
			amount = m.scale(amount)
		}
	}
	return amount
}

// shop stores what its callers pass, and returns what is stored.
const shop = `local orders, alarms = state.map("orders"), state.map("alarms")
%s
return { name = "shop", version = %d, -- %s
  commands = {
    put = function(lo, hi, row) for key = lo, hi do orders:set(key, row) end end,
    add = function(k, n) local o = orders:get(k); o.amount = o.amount + n; orders:set(k, o) end,
    delete = function(key) orders:delete(key) end,
%s  },
  queries = { all = function()
    local all = { alarms = alarms:len(), orders = {} }
    for key, o in orders:pairs() do table.insert(all.orders, { key, o }) end
%s    return all
  end },
%s}
`

func (r *release) text() string {
	var locals, commands, reads, list string
	if r.hasFee {
		locals += fmt.Sprintf("local fee = state.value(\"fee\", %d)\n", r.fee(initialFee))
		commands += "    charge = function(n) fee:set(n) end,\n"
		reads += "    all.fee = fee:get()\n"
	}
	if r.hasCarts {
		locals += "local carts = state.map(\"carts\")\n"
		commands += "    shop = function() carts:set(carts:len(), true) end,\n"
		reads += "    all.carts = carts:len()\n"
	}
	for _, m := range r.list() {
		if m.id == "" && m.factor != 0 {
			locals += fmt.Sprintf("local %s = %d\n", m.name, m.factor)
		}
		list += "    " + m.text(r.serial) + ",\n"
	}
	list = "  migrations = {\n" + list + "  },\n"
	if r.isOld {
		list = oldFields[r.version]
	}
	if strings.Contains(list, "each(") {
		locals += each
	}
	return fmt.Sprintf(shop, locals, r.version, r.file(), commands, reads, list)
}

// oldFields is oldWork as language 12 has it, by version.
var oldFields = map[int]string{
	2: "  migrate = function(from) " + eachMigrated("x * 3 + 1") + " end,\n",
	3: "  convert = { orders = function(o) o.note0 = o.note0 or \"\"; return o end },\n",
}

// eachMigrated returns a statement that computes new amounts of migratedKeys from x.
func eachMigrated(amount string) string { return "each(function(x) return " + amount + " end)" }

// each is the helper of eachMigrated.
var each = `local function each(f)
  for _, k in ipairs ` + strings.NewReplacer("[", "{", " ", ",", "]", "}").
	Replace(fmt.Sprint(migratedKeys)) + ` do
    local o = orders:get(k)
    if o then o.amount = f(o.amount); orders:set(k, o) end
  end
end
`

// text returns the entry of the list. Its comments and layout differ with each serial.
func (m migration) text(serial int) string {
	if m.id != "" && m.since == 0 {
		return fmt.Sprintf("%q", m.id)
	}
	fields := []string{fmt.Sprintf("name = %q", m.name)}
	add := func(format string, args ...any) { fields = append(fields, fmt.Sprintf(format, args...)) }
	if m.since > 0 {
		add("since = %d", m.since)
	}
	convert, revert, migrate, rollback, loses := m.statements()
	if m.id != "" {
		convert, migrate = "", ""
	}
	if convert != "" {
		add("convert = { orders = function(o) --[[%d]] %s; return o end }", serial, convert)
	}
	if migrate != "" {
		add("migrate = function()%s%s end", strings.Repeat("\n", serial%2+1), migrate)
	}
	if convert != "" && m.reverse != oneWay {
		add("revert = { orders = function(o) %s return o end }", revert)
	}
	if migrate != "" && m.reverse != oneWay {
		add("rollback = function() %s end", rollback)
	}
	if m.reverse == oneWay {
		add("rollback = false")
	}
	if m.discards {
		add("discards = { %q }", loses)
	}
	return "{ " + strings.Join(fields, ",\n      ") + " }"
}

// statements returns the bodies of the functions, and what the migration may lose.
func (m migration) statements() (convert, revert, migrate, rollback, loses string) {
	up := func(x string) string { return fmt.Sprintf("%s * %s + %d", x, m.name, m.addend) }
	down := func(x string) string { return fmt.Sprintf("(%s - %d) / %s", x, m.addend, m.name) }
	if m.kind == converts || m.kind == both {
		convert, revert = "o.amount = "+up("o.amount"), "o.amount = "+down("o.amount")
	}
	loses = "orders.amount"
	switch id := fmt.Sprintf("alarms:get(%q)", m.name); m.kind {
	case migrates, both:
		migrate = eachMigrated(up("x"))
		rollback = eachMigrated(down("x"))
	case addsNote:
		convert, revert = "o."+m.field()+` = ""`, "o."+m.field()+" = nil"
	case erases:
		convert, loses = "o.phone = nil", "orders.phone"
	case scalesFee:
		migrate, loses = "if fee:get() then fee:set("+up("fee:get()")+") end", "fee"
		rollback = "if fee:get() then fee:set(" + down("fee:get()") + ") end"
	case dropsCarts:
		loses = "carts"
	case setsAlarm:
		const set = `if orders:has(1) then alarms:set(%q, timer.at(1e12, "delete", 0)) end`
		migrate = fmt.Sprintf(set, m.name)
		rollback = fmt.Sprintf("if %s then timer.cancel(%[1]s); alarms:delete(%q) end", id, m.name)
		if m.reverse == idle {
			return "", "", migrate, fmt.Sprintf("alarms:delete(%q)", m.name), ""
		}
	case seeds:
		migrate, rollback = `alarms:set("seed", "")`, `alarms:delete("seed")`
	}
	if m.reverse == idle {
		revert, rollback = "", ""
	}
	return convert, revert, migrate, rollback, loses
}
