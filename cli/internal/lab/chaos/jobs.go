package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// With -redis, producers and blocked consumers share a queue of each type. Deserters block on a
// queue of their own until they hang up or their node is killed, and a job is added afterwards.
const (
	consumers  = 3 // of each shared queue
	deserters  = 8
	desertTime = 3 * time.Second // the longest wait of a deserter
)

// queueType has the commands of a queue. In them, Q is its key, J a job, and T and M a timeout in
// seconds and milliseconds.
type queueType struct {
	prepare, add, take string
	kept               string // lists the jobs that were taken; empty: they are gone
}

var queueTypes = []queueType{
	{"ping", "rpush Q J", "blpop Q T", ""},
	{"ping", "zadd Q 0 J", "bzpopmin Q T", ""},
	{"ping", "rpush Q J", "blmove Q Q.moved left right T", "lrange Q.moved 0 -1"},
	{"xgroup create Q g 0 mkstream", "xadd Q * name J",
		"xreadgroup group g c count 1 block M streams Q >", "xreadgroup group g c streams Q 0"},
}

// queue is a key with jobs.
type queue struct {
	queueType
	key string
}

// jobName matches the names of jobs in replies.
var jobName = regexp.MustCompile(`job-[0-9.]+`)

// jobs runs the clients of queues, and has their history. The Member of an operation is the job
// that it has added or taken, and its Kind is add, take or desert.
type jobs struct {
	*workload

	mu     sync.Mutex
	seen   []operation
	queues []queue // all that have got a job

	dropped int // the popped jobs whose replies are lost; set by findMissing
}

// start starts the clients, which end with ctx.
func (j *jobs) start(ctx context.Context, clients *sync.WaitGroup) {
	number := 0
	run := func(client func(context.Context, *jobClient)) {
		number++
		c := &jobClient{jobs: j, number: number}
		c.Rand = rand.New(rand.NewPCG(j.options.seed, uint64(2000+number)))
		clients.Go(func() {
			defer c.disconnect()
			for testcluster.Sleep(ctx, between(c.Rand, 0, 2*thinkingTime)) {
				client(ctx, c)
			}
		})
	}
	for i, t := range queueTypes {
		q := queue{t, fmt.Sprint("shared", i)}
		j.queues = append(j.queues, q) // the deserters start later
		run(func(_ context.Context, c *jobClient) { c.add(q) })
		for range consumers {
			run(func(_ context.Context, c *jobClient) { c.take(q, time.Second) })
		}
	}
	for range deserters {
		run(desert)
	}
}

// jobClient is a client of queues. After an error it goes to another node.
type jobClient struct {
	*jobs
	*rand.Rand
	number, count int
	client        *redis.Client // nil: it is not connected
}

func (c *jobClient) connected() *redis.Client {
	if c.client == nil {
		members := c.cluster.Members()
		c.client = dialRedis(members[c.IntN(len(members))].API, 2)
	}
	return c.client
}

func (c *jobClient) disconnect() {
	if c.client != nil {
		_ = c.client.Close()
		c.client = nil
	}
}

// words returns the arguments of a form.
func (q queue) words(form, job string, timeout time.Duration) (args []any) {
	r := strings.NewReplacer("Q", q.key, "J", job,
		"T", fmt.Sprint(timeout.Seconds()), "M", fmt.Sprint(timeout.Milliseconds()))
	for word := range strings.FieldsSeq(form) {
		args = append(args, r.Replace(word))
	}
	return args
}

// do sends a command, and returns its operation.
func (c *jobClient) do(kind string, q queue, args []any) operation {
	o := operation{Client: c.number, Kind: kind, Key: q.key, Call: c.now()}
	result, err := c.connected().Do(context.Background(), args...).Result()
	o.Return = c.now()
	o.end(result, err)
	if redis.HasErrorPrefix(err, "NOGROUP") {
		o.Fate = Refused
	}
	if o.Fate != Acked {
		c.disconnect()
	}
	return o
}

func (j *jobs) note(o operation) operation {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.seen = append(j.seen, o)
	return o
}

// create prepares a queue, and reports whether it is ready.
func (c *jobClient) create(q queue) bool {
	o := c.do("create", q, q.words(q.prepare, "", 0))
	return o.Fate == Acked || strings.HasPrefix(o.Error, "BUSYGROUP")
}

func (c *jobClient) add(q queue) {
	if c.count == 0 && !c.create(q) {
		return
	}
	c.count++
	job := fmt.Sprintf("job-%d.%d", c.number, c.count)
	o := c.do("add", q, q.words(q.add, job, 0))
	o.Member = job
	c.note(o)
}

func (c *jobClient) take(q queue, timeout time.Duration) operation {
	o := c.do("take", q, q.words(q.take, "", timeout))
	o.Member = jobName.FindString(o.Result)
	return c.note(o)
}

// desert blocks on a new queue, leaves, and then adds a job to it.
func desert(ctx context.Context, c *jobClient) {
	c.count++
	q := queue{queueTypes[c.IntN(len(queueTypes))], fmt.Sprintf("own%d.%d", c.number, c.count)}
	if !c.create(q) {
		return
	}
	waiter := dialRedis(c.connected().Options().Addr, 2)
	id, err := waiter.ClientID(ctx).Result()
	waiting, ended := context.WithTimeout(ctx, between(c.Rand, thinkingTime, desertTime))
	var blocking sync.WaitGroup
	blocking.Go(func() { // ends with its client
		defer ended()
		waiter.Do(ctx, q.words(q.take, "", 0)...)
	})
	isBlocked, line := false, regexp.MustCompile(fmt.Sprintf(`(?m)^id=%d .*flags=\w*b`, id))
	for err == nil && !isBlocked && testcluster.Sleep(waiting, thinkingTime) {
		var list string
		list, err = c.client.ClientList(ctx).Result()
		isBlocked = line.MatchString(list)
	}
	<-waiting.Done()
	_ = waiter.Close()
	blocking.Wait()
	c.disconnect()
	if isBlocked {
		c.note(operation{Client: c.number, Kind: "desert", Key: q.key, Fate: Acked})
		c.mu.Lock()
		c.queues = append(c.queues, q)
		c.mu.Unlock()
		c.add(q)
	}
}

// drain takes the jobs that are left, and gives those that are missing time to return. It
// returns an error if one is lost or doubled.
func (j *jobs) drain(ctx context.Context) error {
	c := &jobClient{jobs: j, Rand: rand.New(rand.NewPCG(j.options.seed, 2000))}
	defer c.disconnect()
	var err error
	queues := slices.Clone(j.queues)
	_ = testcluster.Await(ctx, "all jobs", func() bool { // err says more
		for _, q := range queues {
			for c.take(q, time.Millisecond).Member != "" {
			}
		}
		lost := missing(j.seen)
		queues = slices.DeleteFunc(queues, func(q queue) bool {
			return !slices.ContainsFunc(lost, func(o operation) bool { return o.Key == q.key })
		})
		if err = accountFor(j.seen); err == nil {
			err = j.findMissing(c)
		}
		return err == nil
	})
	return err
}

// findMissing looks for the missing jobs among those in progress, and counts the dropped ones. It
// fails for a job that has just been put back into its queue.
func (j *jobs) findMissing(c *jobClient) error {
	j.dropped = 0
	for _, o := range missing(j.seen) {
		q := j.queues[slices.IndexFunc(j.queues, func(q queue) bool { return q.key == o.Key })]
		if q.kept == "" {
			j.dropped++
			continue
		}
		kept := c.do("read", q, q.words(q.kept, "", 0))
		if !slices.Contains(jobName.FindAllString(kept.Result, -1), o.Member) {
			return fmt.Errorf("%s of %s is not among the jobs in progress %s", o.Member, o.Key, kept.Error)
		}
	}
	return nil
}

// missing returns the acknowledged additions of jobs that nobody has taken, in order.
func missing(history []operation) (lost []operation) {
	isTaken := map[string]bool{}
	for _, o := range history {
		isTaken[o.Member] = isTaken[o.Member] || o.Kind == "take"
	}
	for _, o := range history {
		if o.Kind == "add" && o.Fate == Acked && !isTaken[o.Member] {
			lost = append(lost, o)
		}
	}
	slices.SortFunc(lost, func(a, b operation) int { return int(a.Call - b.Call) })
	return lost
}

// accountFor checks that each job was taken once. As with Redis, a reply is lost with the node that
// is sending it. So a take without an answer accounts for one job of its queue that was added
// before it ended.
func accountFor(history []operation) error {
	added, taken := map[string]bool{}, map[string]bool{}
	var broken []operation
	for _, o := range history {
		added[o.Member] = added[o.Member] || o.Kind == "add" && o.Fate != Refused
	}
	for _, o := range history {
		switch {
		case o.Kind != "take":
		case o.Fate == Unknown:
			broken = append(broken, o)
		case o.Member == "":
		case taken[o.Member]:
			return fmt.Errorf("%s of %s was taken twice", o.Member, o.Key)
		case !added[o.Member]:
			return fmt.Errorf("%s of %s was taken, but not added", o.Member, o.Key)
		default:
			taken[o.Member] = true
		}
	}
	slices.SortFunc(broken, func(a, b operation) int { return int(a.Return - b.Return) })
	for _, job := range missing(history) {
		i := slices.IndexFunc(broken, func(o operation) bool {
			return o.Key == job.Key && o.Return > job.Call
		})
		if i < 0 {
			return fmt.Errorf("%s of %s, added at %v, is lost", job.Member, job.Key, job.Call)
		}
		broken = slices.Delete(broken, i, i+1)
	}
	return nil
}

// judge drains the queues, and adds the verdict.
func (j *jobs) judge(ctx context.Context, v *testcluster.Verdicts) {
	err := j.drain(ctx)
	counts := map[string]int{}
	for _, o := range j.seen {
		if o.Fate == Acked && (o.Member != "" || o.Kind == "desert") {
			counts[o.Kind]++
		}
	}
	if err == nil && (counts["take"] == 0 || counts["desert"] == 0) {
		err = errors.New("no consumer has taken a job, or none has left")
	}
	v.Judge("jobs", err, "%d taken once, none by %d blocked clients that left; "+
		"%d in replies that broke off, %d of them popped",
		counts["take"], counts["desert"], len(missing(j.seen)), j.dropped)
}
