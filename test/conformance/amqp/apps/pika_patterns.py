"""The steps of patterns.conformance.ts with pika. Arguments: the URLs of two nodes."""
import json
import sys
from itertools import islice

import pika


def simple(sender, receiver, queue):
    sender.queue_declare(queue)
    sender.basic_publish("", queue, "hello")
    _, _, body = next(receiver.consume(queue, auto_ack=True))
    return [body.decode()]


def work(stalled, worker, queue):
    stalled.queue_declare(queue, durable=True)
    stalled.basic_qos(prefetch_count=1)
    worker.basic_qos(prefetch_count=1)
    for job in "abc":
        stalled.basic_publish("", queue, job, pika.BasicProperties(delivery_mode=2))
    _, _, held = next(stalled.consume(queue))
    done = []
    for method, _, body in islice(worker.consume(queue), 3):
        done.append(body.decode() + (" (redelivered)" if method.redelivered else ""))
        worker.basic_ack(method.delivery_tag)
        if len(done) == 2:
            stalled.close()
    return {"held": [held.decode()], "done": done}


def routed(kind, subscribers, keys):
    def subscribe(receiver, exchange, bindings):
        inbox = []
        queue = receiver.queue_declare("", exclusive=True).method.queue
        for key in [*bindings, "end"]:
            receiver.queue_bind(queue, exchange, key)
        receiver.basic_consume(queue, lambda _, m, *__: inbox.append(m.routing_key), auto_ack=True)
        return inbox

    def pattern(sender, receiver, exchange):
        sender.exchange_declare(exchange, kind)
        inboxes = [subscribe(receiver, exchange, bindings) for bindings in subscribers]
        for key in [*keys, "end"]:
            sender.basic_publish(exchange, key, "")
        while not all("end" in inbox for inbox in inboxes):
            receiver.connection.process_data_events(time_limit=None)
        return inboxes

    return pattern


def rpc(client, server, queue):
    server.queue_declare(queue)
    inbox = client.queue_declare("", exclusive=True).method.queue
    for n in "23":
        client.basic_publish("", queue, n, pika.BasicProperties(reply_to=inbox, correlation_id=n))
    for method, request, body in islice(server.consume(queue), 2):
        reply = pika.BasicProperties(correlation_id=request.correlation_id)
        server.basic_publish("", request.reply_to, str(int(body) ** 2), reply)
        server.basic_ack(method.delivery_tag)
    replies = islice(client.consume(inbox, auto_ack=True), 2)
    return {reply.correlation_id: body.decode() for _, reply, body in replies}


PATTERNS = {
    "simple": simple,
    "work": work,
    "fanout": routed("fanout", [[], []], ["a", "b"]),
    "routing": routed("direct", [["error"], ["info", "error"]], ["info", "debug", "error"]),
    "topics": routed("topic", [["*.paid"], ["eu.#"]], ["eu.paid", "us.paid", "eu", "eu.paid.late"]),
    "rpc": rpc,
}


def run(name):
    first, second = (pika.BlockingConnection(pika.URLParameters(url)) for url in sys.argv[1:])
    with first, second:
        return PATTERNS[name](first.channel(), second.channel(), f"pika.{name}")


print(json.dumps({name: run(name) for name in PATTERNS}))
