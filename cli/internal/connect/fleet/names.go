package fleet

import "strings"

// IsNamedLike reports whether a machine's name begins with a template's name, up to the last - or _
// of the template's name. For example, tenant-7 is named like tenant-template.
func IsNamedLike(machine, template string) bool {
	prefix := template[:strings.LastIndexAny(template, "-_")+1]
	return prefix != "" && strings.HasPrefix(machine, prefix)
}
