"""The jobs of Celery and their producer; see type program in ../programs_test.go."""
import hashlib
import os
import sys

import celery

app = celery.Celery(broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])


@app.task(name="work", bind=True)
def work(self, job):
    number, kind, _ = job.split()
    if kind == "retried" and self.request.retries == 0:
        raise self.retry(countdown=1)
    with open(os.environ["RECORD"], "a") as record:
        record.write(f"{number} {hashlib.sha256(job.encode()).hexdigest()}\n")


if __name__ == "__main__":
    for line in sys.stdin:
        job = line.strip()
        try:
            work.apply_async([job], countdown=2 if job.split()[1] == "delayed" else None)
            print("accepted", flush=True)
        except Exception as e:  # of Celery, kombu or redis-py
            print(repr(e), flush=True)
