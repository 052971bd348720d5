"""Starts a Celery worker on one node and calls its tasks through another.

Arguments: the URLs of the two nodes. QUEUE_TYPE is `classic`, with which the worker holds delayed
tasks, or `quorum`, with which they wait in a chain of queues with TTLs and dead-letter exchanges.
"""
import json
import os
import subprocess
import sys
import time

from celery import Celery

QUEUE_TYPE = os.environ["QUEUE_TYPE"]
TIMEOUT_S = 120

app = Celery("celery_tasks", backend="rpc://")
app.conf.update(
    broker_transport_options={"confirm_publish": True},
    task_acks_late=True,
    task_default_exchange_type="topic",
    task_default_queue=f"celery-{QUEUE_TYPE}",
    task_default_queue_type=QUEUE_TYPE,
    worker_prefetch_multiplier=1,
)


@app.task
def now():
    return time.time()


@app.task
def square(n):
    return n * n


@app.task(bind=True, max_retries=2)
def flaky(self, failures):
    if self.request.retries < failures:
        raise self.retry(exc=ValueError("still failing"), countdown=1)
    return self.request.retries


def observe():
    squares = [square.delay(n) for n in range(5)]
    seen = {"squares": [result.get(TIMEOUT_S) for result in squares]}
    # More than the prefetch count: the tasks below run only if these do not block the worker.
    for _ in range(3):
        now.apply_async(countdown=3600)
    start = time.time()
    seen["waitedForCountdown"] = now.apply_async(countdown=3).get(TIMEOUT_S) - start >= 3
    seen["retries"] = flaky.delay(2).get(TIMEOUT_S)
    seen["exhausted"] = str(flaky.delay(3).get(TIMEOUT_S, propagate=False))
    seen["ping"] = app.control.ping(timeout=TIMEOUT_S, limit=1)
    return seen


def main(client_url, worker_url):
    app.conf.broker_url = client_url
    celery = [sys.executable, "-m", "celery", "--app=celery_tasks", f"--broker={worker_url}"]
    options = ["--concurrency=1", "--hostname=worker@test", "--task-events"]
    worker = subprocess.Popen([*celery, "worker", *options], stdout=sys.stderr)
    try:
        seen = observe()
    finally:
        worker.terminate()
    print(json.dumps({**seen, "workerExit": worker.wait(TIMEOUT_S)}))


if __name__ == "__main__":
    main(*sys.argv[1:])
