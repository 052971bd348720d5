"""The same steps with each version of stomp.py's connection. Arguments: the ports of two nodes."""
import json
import queue
import sys

import stomp

CONNECTIONS = {"1.0": stomp.Connection10, "1.1": stomp.Connection11, "1.2": stomp.Connection12}


class Client(stomp.ConnectionListener):
    def __init__(self, version, port, **headers):
        self.version = version
        self.messages, self.responses = queue.Queue(), queue.Queue()
        heartbeats = {} if version == "1.0" else {"heartbeats": (5000, 5000)}
        self.stomp = CONNECTIONS[version]([("127.0.0.1", port)], auto_decode=False, **heartbeats)
        self.stomp.set_listener("test", self)
        self.stomp.connect("any", "password", wait=True, headers=headers)

    def on_message(self, frame):
        self.messages.put(frame)

    def on_receipt(self, frame):
        self.responses.put(frame)

    def on_error(self, frame):
        self.responses.put(frame)

    def call(self, method, *args, **options):
        getattr(self.stomp, method)(*args, receipt="receipt", **options)
        response = self.responses.get(timeout=60)
        assert response.cmd == "RECEIPT", response.headers

    def next(self):
        return self.messages.get(timeout=60)

    def settle(self, method, frame, **options):
        headers = frame.headers
        ids = {
            "1.0": [headers["message-id"]],
            "1.1": [headers["message-id"], headers["subscription"]],
            "1.2": [headers.get("ack")],
        }
        self.call(method, *ids[self.version], **options)


def run(version, first, second):
    seen = {}
    jobs, news = f"/queue/py.{version}", f"/topic/py.{version}"
    producer, worker = Client(version, first), Client(version, second)
    producer.call("send", jobs, "grüße 🌍", headers={"note": "a:b"})
    producer.call("send", jobs, bytes([0, 255, 10, 10, 0]), persistent="true")
    worker.call("subscribe", jobs, id="jobs", ack="client-individual")
    text, binary = worker.next(), worker.next()
    seen["text"] = [text.body.decode(), text.headers["note"]]
    seen["bytes"] = binary.body.hex()

    for end in ["abort", "commit"]:
        transaction = worker.stomp.begin()
        worker.settle("ack", text, transaction=transaction)
        worker.stomp.send(jobs, end, transaction=transaction)
        worker.call(end, transaction)
    worker.call("disconnect")
    worker = Client(version, first)
    worker.call("subscribe", jobs, id="jobs", ack="client")
    again, committed = worker.next(), worker.next()
    seen["left"] = [again.body.hex(), again.headers["redelivered"], committed.body.decode()]
    if version != "1.0":
        worker.settle("nack", again)
        producer.call("subscribe", "/queue/ActiveMQ.DLQ", id="dead")
        seen["dead"] = producer.next().headers["original-destination"] == jobs

    durable = {"activemq.subscriptionName": "news", "selector": "n > 1"}
    reader = Client(version, first, **{"client-id": version})
    reader.call("subscribe", news, id="news", headers=durable)
    reader.call("disconnect")
    for n in "12":
        producer.call("send", news, n, n=n, persistent="true")
    reader = Client(version, second, **{"client-id": version})
    reader.call("subscribe", news, id="news", headers=durable)
    seen["durable"] = reader.next().body.decode()
    for client in [producer, worker, reader]:
        client.call("disconnect")
    return seen


print(json.dumps({version: run(version, *map(int, sys.argv[1:])) for version in CONNECTIONS}))
