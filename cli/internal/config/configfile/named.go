package configfile

import (
	"fmt"
	"strings"
)

// Named is a line of a section whose name the user chooses, such as [service.payments]. Read
// accepts those for which it is given keys such as "service.*.url".
type Named struct {
	Kind, Section string // such as service and payments
	Setting              // its Name is the key alone
}

const maxSectionName = 64

// namedKeys returns the keys of the current section, if the user has chosen its name.
func (p *parser) namedKeys() (keys []string) {
	kind, _, _ := strings.Cut(p.section, ".")
	for _, pattern := range p.patterns {
		if key, ok := strings.CutPrefix(pattern, kind+".*."); ok {
			keys = append(keys, key)
		}
	}
	return keys
}

// checkNamed checks the name of such a section.
func (p *parser) checkNamed() error {
	kind, name, _ := strings.Cut(p.section, ".")
	if name == "" || len(name) > maxSectionName ||
		strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_-") != "" {
		return fmt.Errorf("write [%s.NAME], with a name of letters, digits, _ or -, at most %d", kind,
			maxSectionName)
	}
	return nil
}

// assignNamed reads a key of such a section.
func (p *parser) assignNamed(keys []string, key, value string) error {
	kind, name, _ := strings.Cut(p.section, ".")
	for _, known := range keys {
		if hyphened(known) != hyphened(key) {
			continue
		}
		s, err := p.setting(p.flags[kind+".*."+known], p.section+"."+key, Setting{known, value, p.line})
		if err != nil {
			return err
		}
		if value != "" {
			p.file.Named = append(p.file.Named, Named{kind, name, s})
		}
		return p.once(p.section+"."+known, s)
	}
	return fmt.Errorf("unknown key %s in [%s]; known keys: %s",
		key, p.section, strings.Join(keys, ", "))
}
