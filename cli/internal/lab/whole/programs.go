package whole

import (
	"errors"
	"fmt"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Program says whether the program of a node has the library stamp.
type Program string

// The programs.
const (
	WithLibrary    Program = ""
	WithoutLibrary Program = "lacks the library"
	OtherLibrary   Program = "has the library with another hash" // its function returns "wrong"

	// ChangedLibrary has the same hash: its function returns "wrong" only if it gets an argument.
	ChangedLibrary Program = "has changed the library"
)

// Programs has the Program of each node. The zero value gives all of them the library.
type Programs struct{ byNode sync.Map }

// Set sets the program of a node, from its next start on.
func (p *Programs) Set(id core.NodeID, program Program) { p.byNode.Store(id, program) }

// Configure gives a node its program.
func (p *Programs) Configure(c *server.Config) {
	program, _ := p.byNode.Load(c.ID)
	c.Development.OpenLibrary = func(name string, version int) (core.Library, error) {
		switch {
		case name == "stamp" && program == WithoutLibrary:
			return core.Library{}, errors.New("this program has no library stamp v1")
		case name == "stamp" && program == OtherLibrary:
			return stampLibrary("wrong", "wrong"), nil
		case name == "stamp" && program == ChangedLibrary:
			return stampLibrary("right", "wrong"), nil
		}
		return plugins.OpenLibrary(name, version)
	}
}

// Stamping returns a script that appends a word to its state: plain, or that of the library.
func Stamping(version int, hasLibrary bool) string {
	word := `function() return "plain" end`
	if hasLibrary {
		word = `library("stamp", 1).word`
	}
	return fmt.Sprintf(`local word, words = %s, state.value("words", "")
		return { name = "stamping", version = %d,
		  commands = { add = function() words:set(words:get() .. " " .. word()) end },
		  queries = { words = function() return "%[2]d" .. words:get() end } }`, word, version)
}

// Noting is a script whose command note appends a word that no example of the library shows.
const Noting = `local stamp, words = library("stamp", 1), state.value("words", "")
	return { name = "noting", version = 1,
	  commands = { note = function() words:set(words:get() .. " " .. stamp.word(1)) end,
	    nothing = function() end },
	  queries = { words = function() return words:get() end } }`

func init() { plugins.RegisterLibrary("stamp", 1, stampLibrary("right", "right")) }

// stampLibrary has one function, which returns a word, or another if it gets an argument.
func stampLibrary(word, other string) core.Library {
	call := func(dst, args []byte) ([]byte, error) {
		if len(args) > len(value.AppendArray(nil, 0)) {
			return value.AppendString(dst, other), nil
		}
		return value.AppendString(dst, word), nil
	}
	return core.Library{
		Functions: map[string]core.LibraryFunction{"word": {
			Price: func([]byte) int64 { return 1 },
			Call:  call,
		}},
		Examples: []core.LibraryExample{{Function: "word"}},
	}
}
