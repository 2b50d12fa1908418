"""Uses python3-consul against the server at CONSUL_HTTP_ADDR. Prints the name of each part that has passed."""
import threading

import consul

client = consul.Consul()


def value_of(key):
    entry = client.kv.get(key)[1]
    return entry and entry["Value"]


def wait_for(read, good):
    """Follows a blocking query until its answer is good."""
    index, answer = read(None)
    while not good(answer):
        index, answer = read(index)
    return answer


def keys():
    assert value_of("py/a") is None
    assert client.kv.put("py/a", b"\x00\xff", flags=7, cas=0) is True
    assert client.kv.put("py/a", "again", cas=0) is False
    index, entry = client.kv.get("py/a")
    assert (entry["Value"], entry["Flags"], entry["ModifyIndex"]) == (b"\x00\xff", 7, int(index)), entry
    assert client.kv.put("py/b/empty", None)
    assert [(each["Key"], each["Value"]) for each in client.kv.get("py/", recurse=True)[1]] == [("py/a", b"\x00\xff"), ("py/b/empty", None)]
    assert client.kv.get("py/", keys=True, separator="/")[1] == ["py/a", "py/b/"]
    assert client.kv.delete("py/a", cas=int(index) + 1) is False
    assert client.kv.delete("py/", recurse=True) is True
    assert client.kv.get("py/", recurse=True)[1] is None


def blocking():
    client.kv.put("py/watched", "old")
    index = client.kv.get("py/watched")[0]
    assert client.kv.get("py/watched", index=index, wait="100ms")[0] == index
    threading.Timer(0.2, lambda: consul.Consul().kv.put("py/watched", "new")).start()
    assert client.kv.get("py/watched", index=index)[1]["Value"] == b"new"


def locks():
    first = client.session.create(name="first", ttl=600, lock_delay=0, behavior="delete")
    second = client.session.create(name="second")
    assert client.kv.put("py/lock", "first", acquire=first) is True
    assert client.kv.put("py/lock", "second", acquire=second) is False
    assert client.kv.get("py/lock")[1]["Session"] == first
    assert client.session.renew(first)["Name"] == "first"
    assert {first, second} <= {each["ID"] for each in client.session.list()[1]}
    assert client.session.destroy(first) is True
    assert client.session.info(first)[1] is None
    assert value_of("py/lock") is None
    assert client.kv.put("py/lock", "second", acquire=second) is True
    assert client.kv.put("py/lock", "free", release=second) is True
    try:
        client.session.renew(first)
    except consul.NotFound:
        return
    raise AssertionError("a session that was destroyed was renewed")


def services():
    def passing(index):
        return client.health.service("python", passing=True, index=index)

    assert client.agent.service.register("python", service_id="python/1", port=81, tags=["a"], check=consul.Check.ttl("10m"))
    assert client.agent.checks()["service:python/1"]["Status"] == "critical"
    assert passing(None)[1] == []
    assert client.agent.check.ttl_pass("service:python/1", notes="fine")
    assert wait_for(passing, len)[0]["Service"]["Port"] == 81
    assert client.catalog.services()[1]["python"] == ["a"]
    assert [each["ServiceID"] for each in client.catalog.service("python", tag="a")[1]] == ["python/1"]
    assert [each["Output"] for each in client.health.checks("python")[1]] == ["fine"]
    assert client.agent.service.maintenance("python/1", "true", "repair")
    wait_for(passing, lambda instances: not instances)
    assert client.agent.service.deregister("python/1")
    assert "python/1" not in client.agent.services()
    assert client.catalog.datacenters() == ["dc1"]
    assert client.status.leader() in client.status.peers()


for part in keys, blocking, locks, services:
    part()
    print(part.__name__)
