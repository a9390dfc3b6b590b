package reserved

import "strings"

// IsNoRoom reports whether a code is that of a command which was refused for lack of room, such as
// disk-full or machine-full. The codes of scripts have no hyphen.
func IsNoRoom(code string) bool { return strings.HasSuffix(code, "-full") }
