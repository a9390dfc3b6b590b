package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// The values of --type.
const (
	asText   = "text"
	asNumber = "number"
	asJSON   = "json"
)

// innerPrefix begins the name of a field within the value of an exported row.
const innerPrefix = rowfile.Value + "."

// field is a field of a row after --rename, --type and --ignore.
type field struct {
	rowfile.Field
	column    string // its name in the file
	as        string // the value of --type; empty: none
	isIgnored bool
	isRenamed bool
	isInner   bool // it was within the value, so its name has no meaning for the import
}

// setting is one COLUMN=VALUE of a flag.
type setting struct {
	flag, column, value string
	isUsed              bool
}

// columns has the flags about fields. All of them name a field as the file does, in any case.
type columns struct {
	ignored, renames, types []setting
}

func parseColumns(ignored, renames, types []string) (c columns, err error) {
	for _, column := range ignored {
		c.ignored = append(c.ignored, setting{flag: "ignore", column: column})
	}
	if c.renames, err = parseSettings("rename", "PARAMETER", renames); err != nil {
		return c, err
	}
	if c.types, err = parseSettings("type", "TYPE", types); err != nil {
		return c, err
	}
	for _, s := range c.types {
		if s.value != asText && s.value != asNumber && s.value != asJSON {
			return c, exit.Usagef("--type %s must be number, text or json, got %q", s.column, s.value)
		}
	}
	return c, nil
}

// parseSettings reads the words of a flag. The command line splits them at commas, so a word
// without = is the beginning of the next one's column.
func parseSettings(flag, what string, words []string) (all []setting, _ error) {
	start := ""
	for i, word := range words {
		word, start = start+word, ""
		at := strings.LastIndexByte(word, '=')
		if at < 0 && i+1 < len(words) {
			start = word + ","
			continue
		}
		s := setting{
			flag: flag, column: strings.TrimSpace(word[:max(at, 0)]), value: strings.TrimSpace(word[at+1:]),
		}
		switch {
		case s.column == "" || s.value == "":
			return nil, exit.Usagef("--%s must be FIELD=%s, got %q", flag, what, word)
		case slices.ContainsFunc(all, func(o setting) bool { return isColumn(o.column, s.column) }):
			return nil, exit.Usagef("--%s names %q twice", flag, s.column)
		}
		all = append(all, s)
	}
	return all, nil
}

// isColumn reports whether a flag names a column. It may omit innerPrefix, unless the rest is the
// name of a field of an exported row.
func isColumn(given, column string) bool {
	inner, isInner := strings.CutPrefix(column, innerPrefix)
	return strings.EqualFold(given, column) ||
		isInner && strings.EqualFold(given, inner) && !rowfile.IsExported(inner)
}

// lookUp returns the value of the setting for a column, if there is one.
func lookUp(all []setting, column string) string {
	for i := range all {
		if isColumn(all[i].column, column) {
			all[i].isUsed = true
			return all[i].value
		}
	}
	return ""
}

// apply returns a field with its settings. column is its name for the flags.
func (c *columns) apply(f rowfile.Field, column string) field {
	name := lookUp(c.renames, column)
	f.Name = cmp.Or(name, f.Name)
	return field{
		Field: f, column: column, as: lookUp(c.types, column), isRenamed: name != "",
		isIgnored: c.ignores(column),
	}
}

func (c *columns) ignores(column string) (isIgnored bool) {
	for i := range c.ignored {
		if isColumn(c.ignored[i].column, column) {
			c.ignored[i].isUsed, isIgnored = true, true
		}
	}
	return isIgnored
}

// changesFields reports whether any flag names a field.
func (c *columns) changesFields() bool { return len(c.ignored)+len(c.renames)+len(c.types) > 0 }

// namesInner reports whether a flag names a field with innerPrefix.
func (c *columns) namesInner(name string) bool {
	isSet := func(s setting) bool { return strings.EqualFold(s.column, innerPrefix+name) }
	return slices.ContainsFunc(c.ignored, isSet) || slices.ContainsFunc(c.renames, isSet) ||
		slices.ContainsFunc(c.types, isSet)
}

// renamedTo returns the column that --rename gives a name, if any.
func (c *columns) renamedTo(name string) string {
	for _, s := range c.renames {
		if strings.EqualFold(s.value, name) {
			return s.column
		}
	}
	return ""
}

// checkUsed returns an error for a setting that matched neither a field nor a name of the header.
func (c *columns) checkUsed(header []string) error {
	for _, name := range header {
		c.apply(rowfile.Field{}, name)
	}
	for _, s := range slices.Concat(c.ignored, c.renames, c.types) {
		if s.isUsed {
			continue
		}
		known := ""
		if len(header) > 0 {
			known = fmt.Sprintf("; its columns are: %.1000s", strings.Join(header, ", "))
		}
		return exit.Usagef("--%s: the file has no field %q%s", s.flag, s.column, known)
	}
	return nil
}
