package redisapi

import (
	"crypto/tls"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// redisVersion is the version of Redis whose replies the API and the machine give.
const redisVersion = "7.0.15"

const errWrongPass = replyError("WRONGPASS invalid username-password pair or user is disabled.")

// certificate returns the credentials of a client that has not logged in, or nil.
func (c *conn) certificate() *core.Credentials {
	if link, ok := c.link.(interface{ ConnectionState() tls.ConnectionState }); ok {
		if name := secure.User(link.ConnectionState()); name != "" {
			return &core.Credentials{Certificate: name, Address: c.link.RemoteAddr().String()}
		}
	}
	return nil
}

// logIn sets the credentials of the requests that follow. A session belongs to one user.
func (c *conn) logIn(who *core.Credentials) {
	c.session.close()
	c.session = clientSession{server: c.server, credentials: who}
	c.session.sender.HasLeft = c.hangUp.hasLeft
	c.session.sender.Hold = &c.work
	if former := c.login.Swap(who); former != who {
		c.chargeTo(who)
		if c.uncount != nil { // the subscriptions stay, even if the new user has no room for them
			c.uncount()
			c.uncount, _ = c.countWaiting(0)
		}
	}
}

// guarded calls handle if a client may use a route.
func (c *conn) guarded(who *core.Credentials, route string, handle func() error) error {
	return api.Guarded(core.WithCredentials(c.server.ctx, who), c.server.guard, route, handle)
}

// checkUser returns an error if access control is on and a client is not a user.
func (c *conn) checkUser(who *core.Credentials) error {
	return c.guarded(who, user, func() error { c.wasUser = true; return nil })
}

// authenticate logs in. Clients that have only a password send the user default; that password is
// a token.
func (c *conn) authenticate(name, password string) error {
	most := core.MaxCredentialLength
	if name == "default" {
		most = access.MaxSecret(password)
	}
	if n := max(len(name), len(password)); n > most {
		return errorf("WRONGPASS a user, password or token has %d bytes, at most %d", n, most)
	}
	who := &core.Credentials{User: name, Password: password, Address: c.link.RemoteAddr().String()}
	if name == "default" {
		who = &core.Credentials{Token: password, Address: who.Address}
	}
	err := c.checkUser(who)
	if core.IsDenied(err) {
		return errWrongPass
	}
	if err == nil {
		c.logIn(who)
	}
	return err
}

func (c *conn) auth(args []string) error {
	if len(args) == 1 {
		args = []string{"default", args[0]}
	}
	if err := c.authenticate(args[0], args[1]); err != nil {
		return err
	}
	return c.ok()
}

func (c *conn) hello(args []string) error {
	version := "2"
	if len(args) > 0 {
		version, args = args[0], args[1:]
	} else if c.w.isRESP3 {
		version = "3"
	}
	if version != "2" && version != "3" {
		return errorf("NOPROTO unsupported protocol version")
	}
	if err := c.helloOptions(args); err != nil {
		return err
	}
	c.setVersion(version == "3")
	c.w.pairs(7)
	c.w.text("server", "redis", "version", redisVersion, "proto")
	c.w.integer(int64(version[0] - '0'))
	c.w.text("id")
	c.w.integer(c.id)
	c.w.text("mode", "standalone", "role", "master", "modules")
	c.w.array(0)
	return nil
}

func (c *conn) helloOptions(args []string) (err error) {
	var login []string
	name := *c.label.Load()
	for len(args) > 0 {
		switch word := strings.ToLower(args[0]); {
		case word == "auth" && len(args) > 2:
			login, args = args[1:3], args[3:]
		case word == "setname" && len(args) > 1:
			name, args = args[1], args[2:]
		default:
			return errorf("ERR Syntax error in HELLO option '%.*s'", maxShown, args[0])
		}
	}
	if login != nil {
		err = c.authenticate(login[0], login[1])
	} else {
		err = c.checkUser(c.login.Load())
	}
	if err != nil {
		return err
	}
	return c.setName(name)
}

// setVersion changes the protocol. Pushes in the old one precede the next reply, others follow it.
func (c *conn) setVersion(isRESP3 bool) {
	c.server.hub.mu.Lock()
	defer c.server.hub.mu.Unlock()
	c.flush()
	c.out.hold()
	c.w.isRESP3 = isRESP3
	c.isRESP3.Store(isRESP3)
}

func (c *conn) reset([]string) error {
	c.leaveFeeds()
	c.stopMonitor()
	c.setVersion(false)
	c.endTransaction()
	c.db.Store(0)
	c.label.Store(new(""))
	c.logIn(c.certificate())
	c.unmute()
	c.w.status("RESET")
	return nil
}
