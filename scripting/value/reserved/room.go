package reserved

import "strings"

// Resume is the encoded command @fire("waiting"), from core.LevelBounds on. It runs the timers and
// the answers again that wait for room.
const Resume = "\x92\xa5@fire\xa7waiting"

// IsNoRoom reports whether a code is that of a command which was refused for lack of room, such as
// disk-full or machine-full. The codes of scripts have no hyphen.
func IsNoRoom(code string) bool { return strings.HasSuffix(code, "-full") }
