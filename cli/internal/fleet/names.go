package fleet

import "strings"

// IsNamedLike reports whether the name of a machine begins like that of a template, up to the last
// - or _ of the template's name. For example, tenant-7 is named like tenant-template.
func IsNamedLike(machine, template string) bool {
	prefix := template[:strings.LastIndexAny(template, "-_")+1]
	return prefix != "" && strings.HasPrefix(machine, prefix)
}
