package args

import (
	"slices"

	"github.com/urfave/cli/v2"
)

// libraryFlag has the methods that the library and the help expect of a flag with one value.
type libraryFlag interface {
	cli.DocGenerationFlag
	cli.CategorizableFlag
	cli.VisibleFlag
	cli.RequiredFlag
	cli.ActionableFlag
}

// kind is the part that all kinds of flags share.
type kind struct{ libraryFlag }

func (k kind) plain() cli.Flag { return k.libraryFlag }

// The kinds of flags; see their constructors.
type (
	dataFlag  struct{ kind }
	nodeFlag  struct{ kind }
	inputFlag struct {
		kind
		builtIn []string
	}
	targetFlag struct {
		kind
		what string
	}
)

// Data declares that a flag takes a secret or a user's data, such as a password or the key of a
// row. Only such a flag accepts a token.
func Data(f libraryFlag) cli.Flag { return &dataFlag{kind{f}} }

// DataArguments declares that the arguments of a command may be a user's data, and returns the
// command. Only such a command accepts a token as an argument. The mark is the field Args, which
// the library reads only for the help of a command without ArgsUsage.
func DataArguments(c *cli.Command) *cli.Command {
	c.Args = true
	return c
}

// NodeID declares that a flag takes the id of a node, and so also its name, such as node2.
func NodeID(f libraryFlag) cli.Flag { return &nodeFlag{kind{f}} }

// Input declares that a flag names a file to read, which may be beside a configuration file that
// sets the flag. The values in builtIn are not paths.
func Input(f libraryFlag, builtIn ...string) cli.Flag { return &inputFlag{kind{f}, builtIn} }

// Target declares that a flag says where a command acts; what is what it names. Its variable must
// not be empty, so that an unset variable of a shell does not select the default.
func Target(what string, f libraryFlag) cli.Flag { return &targetFlag{kind{f}, what} }

// IsData reports whether a flag is from Data.
func IsData(f cli.Flag) bool {
	_, ok := f.(*dataFlag)
	return ok
}

// IsInput reports whether a flag is from Input, and value is a path.
func IsInput(f cli.Flag, value string) bool {
	input, ok := f.(*inputFlag)
	return ok && !slices.Contains(input.builtIn, value)
}

// Plain returns a flag as a type of the library, without its kind.
func Plain(f cli.Flag) cli.Flag {
	if k, ok := f.(interface{ plain() cli.Flag }); ok {
		return k.plain()
	}
	return f
}
