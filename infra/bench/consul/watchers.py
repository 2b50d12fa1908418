"""For consul.sh: the time from sending a put until a blocking query has the new value. Prints "leader MS" or "follower MS" for each.

usage: watchers.py MEAN-PAUSE-MS SEED LEADER-URL NODE-URL...
"""

import base64
import http.client
import json
import random
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

PATHS = [f"/v1/kv/bench/watch/{number:03}" for number in range(100)]
PATIENCE_SECONDS = 30


def connect(url):
    return http.client.HTTPConnection(url.removeprefix("http://"), timeout=PATIENCE_SECONDS)


def call(connection, method, path, body=None):
    connection.request(method, path, body)
    response = connection.getresponse()
    answer = response.read()
    if response.status != 200:
        sys.exit(f"{method} {path} at port {connection.port}: {response.status} {answer!r}")
    return answer, response.getheader("X-Consul-Index")


def watch(connection, path, index, value):
    """Returns when the value arrived. A blocking query may end without a change, so it asks again."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        answer, index = call(connection, "GET", f"{path}?index={index}&wait=60s")
        arrived = time.monotonic()
        if base64.b64decode(json.loads(answer)[0]["Value"]) == value:
            return arrived
    sys.exit(f"the watcher of {path} at port {connection.port} has not seen the new value")


def main(mean_pause_ms, seed, leader, *nodes):
    writer, value, pauses = connect(leader), uuid.uuid4().hex.encode() * 8, random.Random(seed)
    for path in PATHS:
        call(writer, "PUT", path, b"old")
    indexes = {path: call(writer, "GET", path)[1] for path in PATHS}

    with ThreadPoolExecutor(len(nodes) * len(PATHS)) as pool:
        watchers = [(node, path, pool.submit(watch, connect(node), path, indexes[path], value)) for node in nodes for path in PATHS]
        # Nothing tells when a server has begun to wait.
        time.sleep(0.7)
        sent = {}
        for path in PATHS:
            # Random pauses keep the puts out of step with the servers' timers.
            time.sleep(pauses.expovariate(1000 / float(mean_pause_ms)))
            sent[path] = time.monotonic()
            call(writer, "PUT", path, value)

        for node, path, watcher in watchers:
            print("leader" if node == leader else "follower", f"{(watcher.result() - sent[path]) * 1000:.2f}")


main(*sys.argv[1:])
