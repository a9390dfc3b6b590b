"""The jobs of RQ and their producer; see type program in ../programs_test.go."""
import datetime
import hashlib
import os
import sys

import redis
import rq

RETRIES = 3


def work(job):
    number, kind, _ = job.split()
    if kind == "retried" and rq.get_current_job().retries_left == RETRIES:
        raise RuntimeError("the first attempt fails")
    with open(os.environ["RECORD"], "a") as record:
        record.write(f"{number} {hashlib.sha256(job.encode()).hexdigest()}\n")


if __name__ == "__main__":
    queue = rq.Queue(connection=redis.from_url(os.environ["REDIS_URL"]))
    for line in sys.stdin:
        job, retry = line.strip(), rq.Retry(RETRIES, interval=1)
        try:
            if job.split()[1] == "delayed":
                queue.enqueue_in(datetime.timedelta(seconds=2), "rq_jobs.work", job, retry=retry)
            else:
                queue.enqueue("rq_jobs.work", job, retry=retry)
            print("accepted", flush=True)
        except redis.RedisError as e:
            print(repr(e), flush=True)
