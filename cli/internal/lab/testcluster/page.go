package testcluster

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// Section names a part of a page that a measurement writes. It is the text between two lines, of
// which the first may have a remark after "begin":
//
//	<!-- NAME: begin -->
//	<!-- NAME: end -->
type Section string

// Replace replaces the text of the section in a file.
func (s Section) Replace(path, text string) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	name, page := regexp.QuoteMeta(string(s)), string(content)
	at := regexp.MustCompile(`<!-- ` + name + `: begin.*-->\n((?s).*?)<!-- ` + name + `: end -->`).
		FindStringSubmatchIndex(page)
	if at == nil {
		return fmt.Errorf("%s has no line <!-- %s: begin --> with <!-- %[2]s: end --> after it", path, s)
	}
	return os.WriteFile(path, []byte(page[:at[2]]+text+page[at[3]:]), 0o644)
}

// Number formats a number with commas between thousands.
func Number(format string, v float64) string {
	whole, rest, _ := strings.Cut(fmt.Sprintf(format, v), ".")
	for i := len(whole) - 3; i > 0 && v >= 1000; i -= 3 {
		whole = whole[:i] + "," + whole[i:]
	}
	if rest != "" {
		whole += "." + rest
	}
	return whole
}
