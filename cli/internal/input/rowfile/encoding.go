package rowfile

import (
	"strings"

	"golang.org/x/text/encoding/charmap"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// Encodings lists the names of encodings for a message.
const Encodings = "utf-8, or windows-1250 to windows-1258"

// codePages are the encodings by name; UTF-8 is nil. As in browsers, Latin-1 is read as
// Windows-1252.
var codePages = map[string]*charmap.Charmap{
	"": nil, "utf8": nil, "latin1": charmap.Windows1252, "iso88591": charmap.Windows1252,
	"cp1250": charmap.Windows1250, "cp1251": charmap.Windows1251, "cp1252": charmap.Windows1252,
	"cp1253": charmap.Windows1253, "cp1254": charmap.Windows1254, "cp1255": charmap.Windows1255,
	"cp1256": charmap.Windows1256, "cp1257": charmap.Windows1257, "cp1258": charmap.Windows1258,
}

// ParseEncoding returns Config.CodePage for the value of --encoding, which may be empty. The error
// is exit.ErrUsage.
func ParseEncoding(name string) (*charmap.Charmap, error) {
	key := strings.NewReplacer("-", "", "_", "", "windows", "cp").Replace(strings.ToLower(name))
	page, ok := codePages[key]
	if !ok {
		return nil, exit.Usagef("--encoding must be %s, got %q", Encodings, name)
	}
	return page, nil
}
