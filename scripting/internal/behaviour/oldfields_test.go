package behaviour

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

func TestOldFieldsLoadUpToVersion12(t *testing.T) {
	const refusal = `: migrate, convert and rollback now belong to a migration
  Version 7 runs. Delete the work that it has done, and move only new work into the list:
    `
	const list = `migrations = {
      { name = "start", since = 7 },
      { name = "v8", `
	for field, form := range map[string]string{
		"migrate = function(from) end": "migrate = function() … end, rollback = function() … end },",
		"rollback = function(to) end":  "migrate = function() … end, rollback = function() … end },",
		addC:                           "convert = { rows = function(row) … end }, revert = { rows =",
	} {
		l := installedIn(t, ledger(7, "", field), oldLanguage) // NewEmpty takes it too
		upgrade, err := EncodeUpgrade(scriptOf(l).Hash, NewestLanguage)
		for want, command := range map[string][]byte{
			refusal + list + form:                        l.pushNewest(ledger(8, "", field)),
			refusal + "version = 8,\n    " + list + form: must(t, upgrade, err),
		} {
			if got := l.do(command); !strings.Contains(got, want) || l.Version() != 7 {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
}

func TestLeaderWithoutALedgerAdmitsNoMigration(t *testing.T) {
	const old = "migrate = function() end"
	for _, c := range []struct {
		previous, running, next string
		push, rollback          bool // are admitted
	}{
		{"", "", "", true, true},
		{"", "", old, false, true},
		{"", "", addC, false, true},
		{"", "", oneWay(old), false, true},
		{"", old, "", false, false},
		{old, "", "", true, false},
	} {
		l := installedIn(t, ledger(1, "", c.previous), oldLanguage)
		l.want(pushOver(t, l.Machine, ledger(2, "", c.running)), "{")
		plan, err := EncodePlan(ledger(3, "", c.next), oldLanguage)
		for i, command := range [][]byte{
			pushOver(t, l.Machine, ledger(3, "", c.next)), must(t, plan, err), rollbackOf(t, l.Machine),
		} {
			f, want := l.AdmitAt(core.LevelLanguage12, command), []bool{c.push, c.push, c.rollback}[i]
			if (f == nil) != want || f != nil && !strings.Contains(f.Message, "cluster upgrade") {
				t.Errorf("%+v, command %d: got %v", c, i, f)
			}
		}
	}
}
