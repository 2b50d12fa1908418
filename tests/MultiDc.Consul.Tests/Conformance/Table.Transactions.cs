using System.Text.Json;

namespace MultiDc.Consul.Tests.Conformance;

internal sealed partial class Table
{
    private async Task TransactionsAsync()
    {
        object[] create = [Op("cas", "x/1", "YQ=="), Op("cas", "x/2", "Yg==")];
        var made = await TxnAsync(create);
        var index = made.Number("Results.0.KV.ModifyIndex");
        Row(73, "two creations at one index", made.Pick("Results.*.KV.Value Results.*.KV.ModifyIndex Errors"),
            $"200 [null,null] [{index},{index}] null");
        Row(74, "every operation that fails is named", (await TxnAsync(create)).Pick("Errors.*.OpIndex Results Errors.0.What"),
            "409 [0,1] null *");
        Row(74, "nothing has changed", await PickAsync("/v1/kv/x/?recurse", "*.ModifyIndex"), $"200 [{index},{index}]");
        var wrong = await TxnAsync(Op("lock", "x/3"), Op("get", "x/4"), Op("set", "x/5"));
        Row(75, "the texts of errors", wrong.Pick("Errors.*.What"), "409 *missing session*doesn't exist*");
        Row(75, "all or nothing", await ReadAsync("/v1/kv/x/5"), "404");
        Row(76, "a get sees the set before it", await ResultsAsync("Value", Op("set", "x/3", "Yw=="), Op("get", "x/3")), "200 [null,Yw==]");

        var session = await api.CreateSessionAsync();
        Row(77, "get-tree", await ResultsAsync("Value", Op("get-tree", "x/")), "200 [YQ==,Yg==,Yw==]");
        Row(77, "check-index", await ResultsAsync("Key", Op("check-index", "x/1", index: index)), "200 [x/1]");
        Row(77, "check-not-exists", await ResultsAsync("Key", Op("check-not-exists", "x/9"), Op("get", "x/1")), "200 [x/1]");
        Row(77, "lock", await ResultsAsync("Session", Op("lock", "x/3", session: session)), $"200 [{session}]");
        Row(77, "check-session", await ResultsAsync("LockIndex", Op("check-session", "x/3", session: session)), "200 [1]");
        var misses = await TxnAsync(
            Op("check-index", "x/1", index: 1), Op("check-not-exists", "x/1"), Op("check-session", "x/1", session: session),
            Op("unlock", "x/1", session: session), Op("delete-cas", "x/1", index: 1));
        Row(77, "conditions that do not hold", misses.Pick("Errors.*.OpIndex"), "409 [0,1,2,3,4]");
        Row(77, "unlock", await ResultsAsync("Session", Op("unlock", "x/3", session: session)), "200 [-]");
        Differs(77, "get-or-empty", await ResultsAsync("Value", Op("get-or-empty", "x/9")), "200 [null]", "409 -",
            "Consul has this verb only in later releases");
        Row(77, "deletions give no result", await ResultsAsync(
            "Key", Op("delete-cas", "x/1", index: index), Op("delete", "x/2"), Op("get-tree", "x/"), Op("delete-tree", "x/")), "200 [x/3]");
        Row(77, "all are gone", await ReadAsync("/v1/kv/x/?keys"), "404");

        Differs(78, "128 operations", (await ManyAsync(128)).Status, "200", "413", "Consul 1.7 takes 64, later releases take 128");
        Row(78, "129 operations", await ManyAsync(129), "413 *");
        Differs(79, "an unknown verb", await TxnAsync(Op("guess", "x/1")), "400 *guess*", "409 *guess*",
            "409 would tell the client that it has lost a race");
        Row(79, "no JSON", await api.PutAsync("/v1/txn", "no"), "400 *");

        Task<Answer> ManyAsync(int count) => TxnAsync([.. Enumerable.Range(0, count).Select(static i => Op("set", $"y/{i}"))]);
    }

    // With all six members, as the client for .NET sends it.
    private static object Op(string verb, string key, string? value = null, ulong index = 0, string? session = null) =>
        new { KV = new { Verb = verb, Key = key, Value = value, Flags = 0, Index = index, Session = session } };

    private Task<Answer> TxnAsync(params object[] operations) => api.PutAsync("/v1/txn", JsonSerializer.Serialize(operations));

    private async Task<string> ResultsAsync(string member, params object[] operations) =>
        (await TxnAsync(operations)).Pick($"Results.*.KV.{member}");
}
