// Uses npm's consul against the server at CONSUL_HTTP_ADDR. Prints the name of each part that has passed.
const assert = require("node:assert/strict");
const { on } = require("node:events");
const Consul = require("consul");

const [host, port] = process.env.CONSUL_HTTP_ADDR.split(":");
const client = new Consul({ host, port });

// Watches, makes a change after the first answer, and returns the first later answer that is good.
async function watch(method, options, change, good) {
  const watcher = client.watch({ method, options });
  let isFirst = true;
  for await (const [answer] of on(watcher, "change")) {
    if (isFirst) {
      isFirst = false;
      await change();
    } else if (good(answer)) {
      watcher.end();
      return answer;
    }
  }
}

async function keys() {
  assert.equal(await client.kv.get("js/a"), undefined);
  assert.equal(await client.kv.set("js/a", "ä", { flags: 7, cas: "0" }), true);
  assert.ok(!(await client.kv.set("js/a", "again", { cas: "0" })));
  const entry = await client.kv.get("js/a");
  assert.deepEqual([entry.Key, entry.Value, entry.Flags], ["js/a", "ä", 7]);
  await client.kv.set("js/b/50% off?", "b");
  assert.deepEqual(await client.kv.keys("js/"), ["js/a", "js/b/50% off?"]);
  assert.deepEqual((await client.kv.get({ key: "js/", recurse: true })).map((each) => each.Value), ["ä", "b"]);
  await client.kv.del({ key: "js/", recurse: true });
  assert.equal(await client.kv.get("js/a"), undefined);
}

async function blocking() {
  const entry = await watch(client.kv.get, { key: "js/watched" }, () => client.kv.set("js/watched", "new"), Boolean);
  assert.equal(entry.Value, "new");
}

async function locks() {
  const first = (await client.session.create({ name: "first", ttl: "600s", lockdelay: "0s" })).ID;
  const second = (await client.session.create()).ID;
  assert.equal(await client.kv.set("js/lock", "first", { acquire: first }), true);
  assert.ok(!(await client.kv.set("js/lock", "second", { acquire: second })));
  assert.equal((await client.session.renew(first))[0].Name, "first");
  await client.session.destroy(first);
  assert.equal(await client.session.info(first), undefined);
  assert.equal(await client.kv.set("js/lock", "second", { acquire: second }), true);
  assert.equal((await client.kv.get("js/lock")).LockIndex, 2);
}

async function transactions() {
  const create = ["js/x", "js/y"].map((Key) => ({ KV: { Verb: "cas", Key, Index: 0, Value: btoa("1") } }));
  assert.equal((await client.transaction.create(create)).Results.length, 2);
  await assert.rejects(client.transaction.create(create), { statusCode: 409 });
}

async function services() {
  await client.agent.service.register({ name: "node", id: "node/1", port: 81, tags: ["a"], meta: { lane: "3" }, check: { ttl: "10m" } });
  const passing = { service: "node", passing: true };
  const [instance] = await watch(client.health.service, passing, () => client.agent.check.pass("service:node/1"), (all) => all.length);
  assert.deepEqual([instance.Service.ID, instance.Service.Meta], ["node/1", { lane: "3" }]);
  assert.deepEqual((await client.catalog.service.list()).node, ["a"]);
  assert.equal((await client.catalog.service.nodes("node"))[0].ServicePort, 81);
  await watch(client.health.service, passing, () => client.agent.check.fail("service:node/1"), (all) => !all.length);
  await client.agent.service.deregister("node/1");
  assert.equal((await client.agent.service.list())["node/1"], undefined);
  assert.equal((await client.agent.self()).Config.Datacenter, "dc1");
}

(async () => {
  for (const part of [keys, blocking, locks, transactions, services]) {
    await part();
    console.log(part.name);
  }
})();
