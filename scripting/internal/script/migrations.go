package script

import (
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

// Migration is an entry of the list migrations. The data of a machine has had exactly the
// migrations of its running script, once each and in order.
type Migration struct {
	Name  string
	Hash  string // of its functions, 12 hexadecimal digits; empty if it has Since and no functions
	Since int    // data of an earlier language has it from this version on; zero: it has an ID

	IsRetired bool     // the script no longer has its functions
	IsOneWay  bool     // rollback = false: it has neither rollback nor revert
	Migrates  bool     // it has migrate
	Converts  []int    // the maps for which it has convert, in ascending order
	Discards  []string // see the type Discards

	Collections []string          // those that its functions use, in ascending order
	Uses        map[string]string // a hash of each local and global that they use, by its name
}

// ID returns the name and the hash, as a retired migration is written.
func (m *Migration) ID() string { return m.Name + "@" + m.Hash }

// HasConvert reports whether m has a convert for a map.
func (m *Migration) HasConvert(number int) bool { return slices.Contains(m.Converts, number) }

// DescribeMigrations returns the list for an answer.
func (s *Script) DescribeMigrations() (all []deploy.Migration) {
	for _, m := range s.Migrations {
		one := deploy.Migration{
			Name: m.Name, Since: m.Since, IsRetired: m.IsRetired, IsOneWay: m.IsOneWay,
		}
		if m.Since == 0 {
			one.ID = m.ID()
		}
		all = append(all, one)
	}
	return all
}

// HasOldFields reports whether the script has migrate, convert or rollback as fields of its own,
// which versions of the language before 13 allow.
func (s *Script) HasOldFields() bool {
	return s.Has(Migrate) || s.Has(Rollback) || s.Convert != nil
}
