namespace MultiDc.Consul.Tests.Conformance;

internal sealed partial class Table
{
    private const string Create = "/v1/session/create";

    private async Task SessionsAsync()
    {
        var plain = await api.PutAsync(Create);
        Row(48, "a session without a body has a UUID", Guid.TryParseExact(plain["ID"], "D", out _));
        Row(48, "its defaults", await InfoAsync(plain["ID"], "0.Behavior 0.LockDelay 0.Node 0.TTL"), "200 release 15000000000 dc1 ");
        Row(49, "the body null", (await api.PutAsync(Create, "null")).Pick("ID"), "200 *-*-*-*-*");
        var id = await api.CreateSessionAsync("""{"name":"n","checks":[],"lockdelay":"0.001s","behavior":"delete","ttl":"15.0s"}""");
        Row(50, "names in lower case", await InfoAsync(id, "0.Name 0.Behavior 0.TTL 0.LockDelay"), "200 n delete 15.0s 1000000");
        var number = await api.CreateSessionAsync("""{"LockDelay":15000000000}""");
        Row(51, "LockDelay as a number", await InfoAsync(number, "0.LockDelay"), "200 15000000000");
        var small = await api.CreateSessionAsync("""{"LockDelay":15}""");
        Row(51, "a small number is seconds", await InfoAsync(small, "0.LockDelay"), "200 15000000000");
        await api.GivenAsync($"/v1/session/destroy/{small}");
        Differs(52, "a TTL of 7.5 s", await api.PutAsync(Create, """{"ttl":"7.5s"}"""), "200 *", "500 Invalid Session TTL*",
            "the least TTL is 1 s instead of 10 s, because Patroni demotes its primary when it is refused");
        Row(52, "a TTL below the least", await api.PutAsync(Create, """{"ttl":"0.5s"}"""), "500 Invalid Session TTL*");
        Row(52, "a TTL over a day", await api.PutAsync(Create, """{"ttl":"25h"}"""), "500 Invalid Session TTL*");
        Differs(53, "an unknown behaviour", await api.PutAsync(Create, """{"Behavior":"keep"}"""), "400 *keep*", "500 *keep*", Retried);
        Row(54, "an unknown node", await api.PutAsync(Create, """{"Node":"nowhere"}"""), "500 Missing node registratio*");
        Row(54, "an unknown datacenter", await api.PutAsync($"{Create}?dc=nowhere"), "500 No path to datacente*");

        var renewed = await api.PutAsync($"/v1/session/renew/{id}");
        Row(55, "a renewal gives an array", renewed.Pick("# 0.ID 0.TTL 0.LockDelay"), $"200 1 {id} 15.0s 1000000");
        var unknown = await api.PutAsync($"/v1/session/renew/{Nobody}");
        Row(56, "a renewal of an unknown session", $"{unknown.MediaType} {unknown}", "text/plain 404 *");
        Row(57, "info", await InfoAsync(id, "*.ID"), $"200 [{id}]");
        Row(57, "info of an unknown session", await InfoAsync(Nobody, "#"), "200 0");
        var all = (await ReadAsync("/v1/session/list"))["*.ID"];
        Row(58, "the list has all sessions", all.Contains(id) && all.Contains(number) && all.Contains(plain["ID"]));
        Row(59, "destroy", await api.PutAsync($"/v1/session/destroy/{id}"), "200 true");
        Row(59, "destroy again", await api.PutAsync($"/v1/session/destroy/{id}"), "200 true");
        Row(59, "it has left the list", !(await ReadAsync("/v1/session/list"))["*.ID"].Contains(id));
    }

    private async Task LocksAsync()
    {
        var (s1, s2) = (await api.CreateSessionAsync(), await api.CreateSessionAsync());
        Row(61, "acquire", await api.PutAsync($"/v1/kv/l?acquire={s1}", "1"), "200 true");
        Row(61, "the holder", await LockAsync(), $"200 {s1} 1 MQ==");
        Row(62, "the holder acquires again", await api.PutAsync($"/v1/kv/l?acquire={s1}", "2"), "200 true");
        Row(62, "only the value is new", await LockAsync(), $"200 {s1} 1 Mg==");
        Row(63, "another session acquires", await api.PutAsync($"/v1/kv/l?acquire={s2}", "3"), "200 false");
        Row(64, "an unknown session acquires", await api.PutAsync($"/v1/kv/l?acquire={Nobody}"), "500 invalid session*");
        Differs(64, "a session that is no UUID acquires", await api.PutAsync("/v1/kv/l?acquire=nope"), "500 invalid session*",
            "500 failed session lookup*", "it is an unknown session like any other");
        Row(65, "another session releases", await api.PutAsync($"/v1/kv/l?release={s2}"), "200 false");
        Row(65, "an unknown session releases", await api.PutAsync("/v1/kv/l?release=nope"), "200 false");
        Row(63, "none of them changes anything", await LockAsync(), $"200 {s1} 1 Mg==");
        Row(66, "a plain put on a locked key", await api.PutAsync("/v1/kv/l", "4"), "200 true");
        Differs(66, "it keeps the holder", await LockAsync(), $"200 {s1} 1 NA==", $"200 {s1} 0 NA==",
            "Consul sets LockIndex back to 0, but a fencing token must never go back");

        var held = await ReadAsync("/v1/kv/l");
        var count = held.Number("0.LockIndex");
        Row(67, "release", await api.PutAsync($"/v1/kv/l?release={s1}", "5"), "200 true");
        Row(67, "no holder, and the same LockIndex", await LockAsync(), $"200 - {count} NQ==");
        Row(67, "the index rises", (await ReadAsync("/v1/kv/l")).Index > held.Index);
        Row(68, "a release starts no lock delay", await api.PutAsync($"/v1/kv/l?acquire={s2}", "6"), "200 true");
        Row(68, "LockIndex rises", await LockAsync(), $"200 {s2} {count + 1} Ng==");
        held = await ReadAsync("/v1/kv/l");
        await api.GivenAsync($"/v1/session/destroy/{s2}");
        Row(69, "the end of a session releases", await LockAsync(), $"200 - {count + 1} Ng==");
        Row(69, "the index rises", (await ReadAsync("/v1/kv/l")).Index > held.Index);

        var s4 = await api.CreateSessionAsync("""{"Behavior":"delete"}""");
        await api.GivenAsync($"/v1/kv/m/1?acquire={s4}");
        await api.GivenAsync($"/v1/kv/m/2?acquire={s4}");
        var query = await target.BlockAsync($"/v1/kv/m/1?index={(await ReadAsync("/v1/kv/m/1")).Index}");
        await api.GivenAsync($"/v1/session/destroy/{s4}");
        Row(71, "behaviour delete takes the keys along", await ReadAsync("/v1/kv/m/?keys"), "404");
        Row(71, "and wakes a query", await AtOnceAsync(query), "404");

        var s5 = await api.CreateSessionAsync("""{"LockDelay":"0.001s"}""");
        await api.GivenAsync($"/v1/kv/n?acquire={s5}");
        await api.GivenAsync($"/v1/session/destroy/{s5}");
        await target.PassAsync(Seconds(0.05));
        Row(72, "a lock delay of 1 ms is not rounded up", await api.PutAsync($"/v1/kv/n?acquire={s1}"), "200 true");

        Task<string> LockAsync() => PickAsync("/v1/kv/l", "0.Session 0.LockIndex 0.Value");
    }

    private Task TimesAsync() => target.RunSlowAsync(
        async () =>
        {
            var id = "";
            Row(60, "a session lives twice its TTL", await target.LastsAsync(
                Seconds(20), Seconds(25),
                async () => id = await api.CreateSessionAsync("""{"TTL":"10s"}"""),
                async () => await InfoAsync(id, "#") == "200 0"));
        },
        () => LockDelayAsync("release"),
        () => LockDelayAsync("delete"),
        async () =>
        {
            await api.RegisterAsync("""{"Name":"ttl","Check":{"TTL":"3s"}}""");
            Row(85, "a check passes for its TTL", await target.LastsAsync(
                Seconds(3), Seconds(4),
                () => api.GivenAsync("/v1/agent/check/pass/service:ttl"),
                async () => (await api.GetAsync("/v1/agent/checks"))["service:ttl.Status"] == "critical"));
            await api.GivenAsync("/v1/agent/service/deregister/ttl");
        });

    private async Task LockDelayAsync(string behavior)
    {
        var (holder, next) = (await api.CreateSessionAsync($$"""{"Behavior":"{{behavior}}"}"""), await api.CreateSessionAsync());
        await api.GivenAsync($"/v1/kv/t/{behavior}?acquire={holder}");
        Row(70, $"the lock delay lasts 15 s, with behaviour {behavior}", await target.LastsAsync(
            Seconds(15), Seconds(16),
            () => api.GivenAsync($"/v1/session/destroy/{holder}"),
            async () => (await api.PutAsync($"/v1/kv/t/{behavior}?acquire={next}")).Text != "false"));
        Row(70, "then another session has the lock", await PickAsync($"/v1/kv/t/{behavior}", "0.Session"), $"200 {next}");
    }

    private Task<string> InfoAsync(string session, string paths) => PickAsync($"/v1/session/info/{session}", paths);
}
