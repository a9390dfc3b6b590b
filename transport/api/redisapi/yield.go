package redisapi

import (
	"bytes"
	"slices"
)

// aliases rewrite a command, with its name, as one that every version of the machine redis has.
var aliases = map[string]func(args [][]byte) [][]byte{
	"spublish": func(args [][]byte) [][]byte {
		return [][]byte{[]byte("PUBLISH"), slices.Concat([]byte(shardPrefix), args[1]), args[2]}
	},
	"substr": func(args [][]byte) [][]byte {
		return append([][]byte{[]byte("GETRANGE")}, args[1:]...)
	},
}

func yielding(m command) command {
	m.flags |= yields
	return m
}

// dispatchYielding is dispatch for a command of the API that must not hide a function of the
// machine, which its clients could call before the API had that command.
func (c *conn) dispatchYielding(own command, args [][]byte) error {
	isAlias := own.flags&alias != 0
	m, err := c.machineThat(func(m *machine) bool {
		return m.functions != nil && (isAlias && m.isRedis || !c.isReplaced(m))
	})
	switch {
	case err != nil:
		return err
	case m.functions[string(c.name)] != nil && !c.isSubscribed(), isAlias && !m.isRedis:
		return c.dispatchCall(args)
	case !isAlias:
		return c.dispatchOwn(own, args)
	case !own.takes(len(args) - 1):
		return wrongCount(string(c.name))
	}
	name := c.name
	defer func() { c.name = name }()
	args = aliases[string(name)](args)
	c.name = bytes.ToLower(args[0])
	return c.dispatchCall(args)
}
