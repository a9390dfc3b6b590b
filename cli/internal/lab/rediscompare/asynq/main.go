// Command asynq is a producer or a worker of asynq; see type program in ../programs_test.go. It is
// a module of its own, so that Tidelock does not depend on asynq.
package main

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/hibiken/asynq"
)

func main() {
	parsed, err := asynq.ParseRedisURI(os.Getenv("REDIS_URL"))
	if err != nil {
		log.Fatal(err)
	}
	redis := parsed.(asynq.RedisClientOpt)
	if seconds, err := strconv.Atoi(os.Getenv("TIMEOUT")); err == nil {
		redis.ReadTimeout = time.Duration(seconds) * time.Second
	}
	if os.Args[1] == "produce" {
		produce(asynq.NewClient(redis))
		return
	}
	err = asynq.NewServer(redis, asynq.Config{
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return time.Second },
	}).Run(asynq.HandlerFunc(work))
	if err != nil {
		log.Fatal(err)
	}
}

func produce(client *asynq.Client) {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var options []asynq.Option
		if strings.Fields(lines.Text())[1] == "delayed" {
			options = append(options, asynq.ProcessIn(2*time.Second))
		}
		if _, err := client.Enqueue(asynq.NewTask("work", lines.Bytes()), options...); err != nil {
			fmt.Println(err)
		} else {
			fmt.Println("accepted")
		}
	}
}

func work(ctx context.Context, task *asynq.Task) error {
	words := strings.Fields(string(task.Payload()))
	if n, _ := asynq.GetRetryCount(ctx); n == 0 && words[1] == "retried" {
		return errors.New("the first attempt fails")
	}
	f, err := os.OpenFile(os.Getenv("RECORD"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%s %x\n", words[0], sha256.Sum256(task.Payload()))
	return errors.Join(err, f.Close())
}
