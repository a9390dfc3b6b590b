package redisapi

import (
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// shardPrefix begins the topic of a sharded channel, which keeps it apart from the channel of the
// same name. Patterns do not match such topics. All nodes get the messages, as those of any topic.
const shardPrefix = "__shard__:"

func (c *conn) ssubscribe(names []string) error {
	return c.subscribeTo(byShard, shardTopics(names))
}

func (c *conn) sunsubscribe(names []string) error {
	return c.unsubscribeFrom(byShard, shardTopics(names))
}

func (c *conn) pubsubShardChannels(args []string) error {
	return c.listChannels(byShard, shardPrefix+append(args, "*")[0])
}

func (c *conn) pubsubShardNumsub(names []string) error {
	return c.countSubscribers(byShard, shardTopics(names))
}

func shardTopics(names []string) []string {
	topics := make([]string, len(names))
	for i, name := range names {
		topics[i] = shardPrefix + name
	}
	return topics
}

func isShard(topic string) bool { return strings.HasPrefix(topic, shardPrefix) }

// nameOf returns what a client calls the topic or pattern of a subscription.
func nameOf(kind int, topic string) string {
	if kind == byShard {
		return topic[len(shardPrefix):]
	}
	return topic
}

// askReceivers returns a reader at the number of receivers of a message of the last batch. Only
// reserved.Subscribers leaves out patterns, but it needs the right to read the status. For a user
// without that, patterns that match the topic of a sharded channel are counted.
func (c *conn) askReceivers(topic string) (value.Reader, error) {
	if isShard(topic) && !c.session.lacksStatus {
		r, err := c.askCounts(subscribersCall([]string{topic}), c.lastIndex)
		if c.session.lacksStatus = codeOf(err) == core.CodeForbidden; !c.session.lacksStatus {
			_, _ = r.Next() // the array
			return r, err
		}
	}
	return c.askCounts(receiversCall(topic, c.lastIndex), c.lastIndex)
}
