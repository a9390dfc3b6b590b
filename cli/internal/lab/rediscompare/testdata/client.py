"""Runs a round of ordinary redis-py calls for each line of its input, and prints its number."""
import sys

import redis

r = redis.Redis.from_url(sys.argv[1], client_name="example", decode_responses=True)
news = r.pubsub()
news.subscribe("py:news")
messages = news.listen()
assert next(messages)["type"] == "subscribe"
for _ in sys.stdin:
    with r.lock("py:lock", timeout=600):
        n = r.incr("py")
    assert r.pipeline().hset("py:hash", n, "x").hlen("py:hash").execute() == [1, n]
    r.rpush("py:jobs", n)
    assert r.blpop("py:jobs") == ("py:jobs", str(n))
    r.publish("py:news", n)
    assert next(messages)["data"] == str(n)
    print(n, flush=True)
