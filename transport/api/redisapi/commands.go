package redisapi

import (
	"maps"
	"math"
	"slices"
	"strings"
)

// command is a command that the API answers by itself.
type command struct {
	run         func(c *conn, args []string) error // writes the reply unless it returns an error
	least, most int                                // bounds on the number of arguments
	route       string                             // in api.Rules
	flags       int
}

const many = math.MaxInt

// The routes of commands.
const (
	public   = "redis login"
	user     = "redis connection"
	reader   = "redis pubsub"
	operator = "redis server"
	auditor  = "redis traffic"
	checked  = "redis call"
	watcher  = "redis subscribe"
)

// The flags of a command.
const (
	whileSubscribed = 1 << iota // a subscriber in RESP 2 may send it
	unqueued                    // it runs at once after MULTI
	noTransaction               // it is refused after MULTI
	yields                      // a function of the machine with its name takes precedence
	alias                       // it is carried out by a function of the machine redis; see aliases

	subscribing = whileSubscribed | noTransaction
)

var commands = map[string]command{
	"auth":         {(*conn).auth, 1, 2, public, noTransaction},
	"hello":        {(*conn).hello, 0, many, public, noTransaction},
	"quit":         {(*conn).quit, 0, many, public, whileSubscribed | unqueued},
	"reset":        {(*conn).reset, 0, 0, public, whileSubscribed | unqueued},
	"multi":        {(*conn).multi, 0, 0, checked, unqueued},
	"exec":         {(*conn).exec, 0, 0, checked, unqueued},
	"discard":      {(*conn).discard, 0, 0, checked, unqueued},
	"watch":        {(*conn).watch, 1, many, checked, unqueued},
	"unwatch":      {(*conn).unwatch, 0, 0, checked, 0},
	"subscribe":    {(*conn).subscribe, 1, many, watcher, subscribing},
	"psubscribe":   {(*conn).psubscribe, 1, many, watcher, subscribing},
	"unsubscribe":  {(*conn).unsubscribe, 0, many, watcher, subscribing},
	"punsubscribe": {(*conn).punsubscribe, 0, many, watcher, subscribing},
	"ping":         {(*conn).ping, 0, 1, user, whileSubscribed},
	"echo":         {(*conn).ping, 1, 1, user, 0},
	"select":       {(*conn).selectDB, 1, 1, user, 0},
	"info":         {(*conn).info, 0, many, user, 0},
	"command":      {(*conn).listCommands, 0, many, checked, 0},
	"cluster":      {(*conn).noCluster, 0, many, user, 0},
	"readonly":     {(*conn).noCluster, 0, 0, user, 0},
	"readwrite":    {(*conn).noCluster, 0, 0, user, 0},

	// These are newer than the machines that may have functions of the same names.
	"ssubscribe":   {(*conn).ssubscribe, 1, many, watcher, subscribing | yields},
	"sunsubscribe": {(*conn).sunsubscribe, 0, many, watcher, subscribing | yields},
	"spublish":     {nil, 2, 2, checked, alias | yields},
	"substr":       {nil, 3, 3, checked, alias | yields},
	"monitor":      {(*conn).monitor, 0, 0, auditor, noTransaction | yields},
	"role":         {(*conn).role, 0, 0, user, yields},
	"wait":         {(*conn).waitForReplicas, 2, 2, user, yields},
	"lastsave":     {(*conn).lastSave, 0, 0, user, yields},
	"slowlog": yielding(group("slowlog", map[string]command{
		"get":   {(*conn).slowlogGet, 0, 1, auditor, 0},
		"len":   {(*conn).slowlogLen, 0, 0, auditor, 0},
		"reset": {(*conn).slowlogReset, 0, 0, operator, 0},
	})),
	"latency": yielding(group("latency", map[string]command{
		"latest":    {(*conn).emptyList, 0, 0, user, 0},
		"history":   {(*conn).emptyList, 1, 1, user, 0},
		"histogram": {(*conn).emptyMap, 0, many, user, 0},
	})),
	"acl": yielding(group("acl", map[string]command{"whoami": {(*conn).whoAmI, 0, 0, user, 0}})),
	"module": yielding(group("module", map[string]command{
		"list": {(*conn).emptyList, 0, 0, user, 0},
	})),

	// A web page can make a browser send HTTP here, with commands in the body.
	"host:": {(*conn).quit, 0, many, public, whileSubscribed | unqueued},

	"client": group("client", map[string]command{
		"id":       {(*conn).clientID, 0, 0, user, 0},
		"getname":  {(*conn).clientGetName, 0, 0, user, 0},
		"setname":  {(*conn).clientSetName, 1, 1, user, 0},
		"setinfo":  {(*conn).clientSetInfo, 2, 2, user, 0},
		"no-evict": {(*conn).accept, 1, 1, user, 0},
		"no-touch": {(*conn).accept, 1, 1, user, 0},
		"info":     {(*conn).clientInfo, 0, 0, user, 0},
		"reply":    {(*conn).clientReply, 1, 1, user, 0},
		"tracking": {(*conn).clientTracking, 1, many, user, 0},
		"caching":  {(*conn).clientCaching, 1, 1, checked, 0},
		"list":     {(*conn).clientList, 0, many, operator, 0},
		"kill":     {(*conn).clientKill, 1, many, operator, 0},
		"unblock":  {(*conn).clientUnblock, 1, 2, operator, 0},

		"getredir":     {(*conn).clientGetRedir, 0, 0, user, 0},
		"trackinginfo": {(*conn).clientTrackingInfo, 0, 0, user, 0},
	}),
	"config": group("config", map[string]command{
		"get":       {(*conn).configGet, 1, many, user, 0},
		"set":       {(*conn).configSet, 2, many, operator, 0},
		"resetstat": {(*conn).configResetStat, 0, 0, operator, 0},
	}),
	"pubsub": group("pubsub", map[string]command{
		"channels": {(*conn).pubsubChannels, 0, 1, reader, 0},
		"numsub":   {(*conn).pubsubNumsub, 0, many, reader, 0},
		"numpat":   {(*conn).pubsubNumpat, 0, 0, reader, 0},

		"shardchannels": {(*conn).pubsubShardChannels, 0, 1, reader, 0},
		"shardnumsub":   {(*conn).pubsubShardNumsub, 0, many, reader, 0},
	}),
	"function": group("function", map[string]command{
		"flush": {(*conn).accept, 0, 1, user, 0},
		"list":  {(*conn).emptyList, 0, 3, user, 0},
	}),
}

// group returns a command whose subcommands have routes of their own.
func group(name string, subcommands map[string]command) command {
	return command{least: 1, most: many, route: public, run: func(c *conn, args []string) error {
		word := strings.ToLower(args[0])
		sub, ok := subcommands[word]
		switch {
		case !ok:
			return unknownSubcommand(args[0], slices.Sorted(maps.Keys(subcommands))...)
		case !sub.takes(len(args) - 1):
			return wrongCount(name + "|" + word)
		}
		c.subcommand = word
		return sub.call(c, args[1:])
	}}
}

func unknownSubcommand(word string, known ...string) error {
	return errorf("ERR unknown subcommand '%.*s'. Try %s.", maxShown, word,
		strings.ToUpper(strings.Join(known, ", ")))
}

func (m command) takes(n int) bool { return m.least <= n && n <= m.most }

func (m command) call(c *conn, args []string) error {
	return c.guarded(c.login.Load(), m.route, func() error { return m.run(c, args) })
}

// accept answers a command that has nothing to do here.
func (c *conn) accept([]string) error { return c.ok() }

func (c *conn) noCluster([]string) error {
	return errorf("ERR This instance has cluster support disabled")
}

func (c *conn) quit([]string) error {
	c.isDone = true
	return c.ok()
}

func (c *conn) ping(args []string) error {
	switch {
	case c.isSubscribed():
		c.w.array(2)
		c.w.text("pong", strings.Join(args, ""))
	case len(args) == 0:
		c.w.status("PONG")
	default:
		c.w.text(args[0])
	}
	return nil
}
