package redisapi

import (
	"strconv"
	"strings"
)

// maxNameBytes limits the name of a connection.
const maxNameBytes = 1024

func (c *conn) clientID([]string) error {
	c.w.integer(c.id)
	return nil
}

func (c *conn) clientGetName([]string) error {
	if name := *c.label.Load(); name == "" {
		c.w.null()
	} else {
		c.w.text(name)
	}
	return nil
}

func (c *conn) clientSetName(args []string) error {
	if err := c.setName(args[0]); err != nil {
		return err
	}
	return c.ok()
}

func (c *conn) setName(name string) error {
	if len(name) > maxNameBytes {
		return errorf("ERR a client name has %d bytes, at most %d", len(name), maxNameBytes)
	}
	if strings.ContainsFunc(name, isSpecial) {
		return errorf("ERR Client names cannot contain spaces, newlines or special characters.")
	}
	c.label.Store(&name)
	return nil
}

// isSpecial reports whether a character could break a line of CLIENT LIST.
func isSpecial(r rune) bool { return r < '!' || r > '~' }

func (c *conn) clientSetInfo(args []string) error {
	field := map[string]*string{"lib-name": &c.shown.library, "lib-ver": &c.shown.version}
	to := field[strings.ToLower(args[0])]
	switch {
	case to == nil:
		return errorf("ERR Unrecognized option '%.*s'", maxShown, args[0])
	case len(args[1]) > maxNameBytes:
		return errorf("ERR %s has %d bytes, at most %d", args[0], len(args[1]), maxNameBytes)
	}
	c.shown.mu.Lock()
	defer c.shown.mu.Unlock()
	*to = args[1]
	return c.ok()
}

// redirect returns the id of the connection that gets the invalidations: 0 for c itself, and -1 if
// tracking is off.
func (c *conn) redirect() int64 {
	switch {
	case c.tracker == nil:
		return -1
	case c.tracker.to == c:
		return 0
	}
	return c.tracker.to.id
}

func (c *conn) clientGetRedir([]string) error {
	c.w.integer(c.redirect())
	return nil
}

func (c *conn) clientTrackingInfo([]string) error {
	flags, prefixes := []string{"off"}, []string(nil)
	if t := c.tracker; t != nil {
		flags, prefixes = []string{"on"}, t.prefixes
		for _, f := range []struct {
			isSet bool
			name  string
		}{
			{t.isBroadcast, "bcast"},
			{t.isOptIn, "optin"}, {t.isOptIn && t.isException, "caching-yes"},
			{t.isOptOut, "optout"}, {t.isOptOut && t.isException, "caching-no"},
			{t.to.out.hasEnded(), "broken_redirect"},
		} {
			if f.isSet {
				flags = append(flags, f.name)
			}
		}
	}
	c.w.pairs(3)
	c.w.text("flags")
	c.w.set(len(flags))
	c.w.text(flags...)
	c.w.text("redirect")
	c.w.integer(c.redirect())
	c.w.text("prefixes")
	c.w.array(len(prefixes))
	c.w.text(prefixes...)
	return nil
}

func (c *conn) clientUnblock(args []string) error {
	var reason error
	switch strings.ToLower(strings.Join(args[1:], "")) {
	case "", "timeout":
	case "error":
		reason = errUnblocked
	default:
		return errorf("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
	}
	if _, err := strconv.ParseInt(args[0], 10, 64); err != nil {
		return errInteger
	}
	var w *waiter
	if other := c.server.connection(args[0]); other != nil {
		w = other.unblock(reason)
	}
	c.w.boolean(w != nil && w.hasLeftQueue())
	return nil
}
