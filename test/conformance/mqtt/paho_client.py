"""The steps of paho.conformance.ts. Arguments: the MQTT ports of two nodes."""
import json
import queue
import socket
import sys

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

FIRST, SECOND = (int(port) for port in sys.argv[1:])
PATIENCE = 60


class Client:
    def __init__(self, mode, port, name="", persistent=False, will=None):
        protocol, transport = mode
        options, connect = {"clean_session": not persistent}, {}
        if protocol == mqtt.MQTTv5:
            properties = Properties(PacketTypes.CONNECT)
            properties.SessionExpiryInterval = 600 if persistent else 0
            options, connect = {}, {"clean_start": not persistent, "properties": properties}
        self.events, self.messages = queue.Queue(), queue.Queue()
        self.paho = paho = mqtt.Client(
            mqtt.CallbackAPIVersion.VERSION2, name, protocol=protocol, transport=transport,
            reconnect_on_failure=False, **options)
        paho.on_connect = lambda _, __, flags, *rest: self.events.put(flags.session_present)
        paho.on_subscribe = lambda _, __, mid, codes, properties: self.events.put(codes[0].value)
        paho.on_message = lambda _, __, message: self.messages.put(message)
        if will:
            paho.will_set(will, "gone", qos=1)
        paho.connect("127.0.0.1", port, **connect)
        paho.loop_start()
        self.present = self.events.get(timeout=PATIENCE)

    def subscribe(self, topic, qos):
        self.paho.subscribe(topic, qos)
        return self.events.get(timeout=PATIENCE)

    def publish(self, *args, **options):
        self.paho.publish(*args, **options).wait_for_publish(PATIENCE)

    def message(self):
        return self.messages.get(timeout=PATIENCE)

    def text(self):
        return self.message().payload.decode()

    def close(self):
        self.paho.disconnect()
        self.paho.loop_stop()


def run(mode, root):
    seen = {}
    sender, receiver = Client(mode, FIRST, f"{root}-out"), Client(mode, SECOND, f"{root}-in")
    receiver.subscribe(f"{root}/live/#", 2)
    seen["qos"] = []
    for qos in range(3):
        sender.publish(f"{root}/live/{qos}", "grüße 🌍", qos)
        message = receiver.message()
        seen["qos"].append([message.qos, message.payload.decode()])

    sender.publish(f"{root}/state", "on", 1, retain=True)
    receiver.subscribe(f"{root}/+", 1)
    message = receiver.message()
    seen["retained"] = [message.payload.decode(), bool(message.retain)]

    doomed = Client(mode, FIRST, f"{root}-doomed", will=f"{root}/will")
    raw = doomed.paho.socket()
    getattr(raw, "_socket", raw).shutdown(socket.SHUT_RDWR)
    seen["will"] = receiver.text()

    away = Client(mode, FIRST, f"{root}-away", persistent=True)
    away.subscribe(f"{root}/missed/+", 2)
    away.close()
    for qos in (1, 2):
        sender.publish(f"{root}/missed/it", str(qos), qos)
    back = Client(mode, SECOND, f"{root}-away", persistent=True)
    seen["resumed"] = [back.text(), back.text()]
    seen["present"] = bool(back.present)

    sender.publish(f"$queue/{root}", "job", 2)
    seen["queue"] = [receiver.subscribe(f"$queue/{root}", 2), receiver.text()]
    receiver.subscribe(f"$share/group/{root}/shared/+", 1)
    sender.publish(f"{root}/shared/a", "part", 1)
    seen["shared"] = receiver.text()

    if mode[0] == mqtt.MQTTv5:
        properties = Properties(PacketTypes.PUBLISH)
        properties.UserProperty = [("b", "1"), ("a", ""), ("b", "2")]
        properties.ResponseTopic, properties.CorrelationData = "reply", b"\x00\xff"
        sender.publish(f"{root}/live/request", "", 1, properties=properties)
        got = receiver.message().properties
        seen["properties"] = [got.UserProperty, got.ResponseTopic, got.CorrelationData.hex()]
    for client in (sender, receiver, back):
        client.close()
    return seen


print(json.dumps({
    f"{level} {transport}": run((protocol, transport), f"p{level}{transport}")
    for level, protocol in ((3, mqtt.MQTTv31), (4, mqtt.MQTTv311), (5, mqtt.MQTTv5))
    for transport in ("tcp", "websockets")
}))
