package rowfile

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting/plain"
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

// errIsUTF8 refuses a code page for a text in UTF-8, whose letters it would garble.
var errIsUTF8 = errors.New("the file has ended, and all of it is UTF-8; leave out --encoding")

// encoding is what a Reader has seen of the bytes outside ASCII.
type encoding struct {
	codePage *charmap.Charmap
	hasUTF8  bool // a line with such bytes was valid UTF-8 in the file
	hasOther bool // a line was not
}

// checkEncoding notes a decoded line, and returns an error if it is not UTF-8.
func (e *encoding) checkEncoding(line []byte) error {
	if !utf8.Valid(line) {
		err := plain.CheckUTF8(string(line))
		if e.hasUTF8 { // a code page would garble the earlier lines
			return err
		}
		return fmt.Errorf("%w, or name its encoding with --encoding, such as windows-1252 for "+
			"Western Europe", err)
	}
	switch {
	case e.hasOther || utf8.RuneCount(line) == len(line): // nothing to learn
	case e.codePage == nil:
		e.hasUTF8 = true
	default:
		stored, err := e.codePage.NewEncoder().Bytes(line)
		e.hasOther = err != nil || !utf8.Valid(stored)
		e.hasUTF8 = e.hasUTF8 || !e.hasOther
	}
	return nil
}
