namespace MultiDc.Consul.Tests.Conformance;

// "At once" needs no clock: a query that sits out its five minutes fails the test.
internal sealed partial class Table
{
    private async Task BlockingAsync()
    {
        await api.GivenAsync("/v1/kv/w", "1");
        var index = (await ReadAsync("/v1/kv/w")).Index;
        var same = await SitOutAsync(36, $"/v1/kv/w?raw&index={index}&wait=300ms", Seconds(0.3));
        Row(36, "the end of the wait gives the same value and index", $"{same} {same.Index}", $"200 1 {index}");

        var query = await target.BlockAsync($"/v1/kv/w?raw&index={index}&wait=5m");
        await ChangeAnotherKeyAsync("x1");
        Row(37, "another key does not wake", !query.IsCompleted);
        await api.GivenAsync("/v1/kv/w", "2");
        var changed = await AtOnceAsync(query);
        Row(38, "a new value wakes", $"{changed} {changed.Index > index}", "200 2 True");

        query = await target.BlockAsync($"/v1/kv/w?raw&index={changed.Index}&wait=5m");
        await api.DeleteAsync("/v1/kv/w");
        var deleted = await AtOnceAsync(query);
        Row(39, "a deletion wakes", $"{deleted} {deleted.Index > changed.Index}", "404 True");
        query = await target.BlockAsync($"/v1/kv/w?raw&index={deleted.Index}&wait=5m");
        await api.GivenAsync("/v1/kv/w", "3");
        var created = await AtOnceAsync(query);
        Row(40, "a creation wakes", created, "200 3");

        await api.GivenAsync("/v1/kv/p/old");
        await api.GivenAsync("/v1/kv/p/new");
        var both = await ReadAsync("/v1/kv/p/?recurse");
        query = await target.BlockAsync($"/v1/kv/p/?recurse&index={both.Index}&wait=5m");
        await api.DeleteAsync("/v1/kv/p/new");
        var one = await AtOnceAsync(query);
        Row(41, "a deletion under a prefix wakes", $"{one.Pick("*.Key")} {one.Index > both.Index}", "200 [p/old] True");
        same = await SitOutAsync(42, $"/v1/kv/p/?recurse&index={one.Index}&wait=1s", Seconds(1));
        Row(42, "an earlier deletion does not wake", $"{same.Pick("*.Key")} {same.Index}", $"200 [p/old] {one.Index}");

        Row(43, "wait without index does not wait", await AtOnceAsync(ReadAsync("/v1/kv/w?raw&wait=5m")), "200 3");
        Row(44, "index=0 does not wait", await AtOnceAsync(ReadAsync("/v1/kv/w?raw&index=0&wait=5m")), "200 3");
        Row(45, "a wait with many digits", await ReadAsync($"/v1/kv/w?raw&index={index}&wait=4.871280908584595s"), "200 3");
        Row(46, "an index that is no number", await ReadAsync("/v1/kv/w?index=x"), "400 *");
        Row(46, "a wait that is no duration", await ReadAsync("/v1/kv/w?index=1&wait=x"), "400 *");
        var ahead = await AtOnceAsync(ReadAsync("/v1/kv/w?raw&index=999999999999&wait=200ms"));
        Row(47, "an index that is not reached gets the true one", $"{ahead} {ahead.Index}", $"200 3 {created.Index}");
    }

    private static Task<Answer> AtOnceAsync(Task<Answer> query) => query.WaitAsync(Wait.Patience);

    private async Task<Answer> SitOutAsync(int row, string route, TimeSpan wait)
    {
        Task<Answer>? query = null;
        Row(row, $"the query waits {wait}", await target.LastsAsync(
            wait, wait * 17 / 16, async () => query = await target.BlockAsync(route), () => Task.FromResult(query!.IsCompleted)));
        return await query!;
    }

    // Returns when the server has told its watchers.
    private async Task ChangeAnotherKeyAsync(string key)
    {
        await api.GivenAsync($"/v1/kv/{key}", "1");
        var query = await target.BlockAsync($"/v1/kv/{key}?index={(await ReadAsync($"/v1/kv/{key}")).Index}");
        await api.GivenAsync($"/v1/kv/{key}", "2");
        await AtOnceAsync(query);
    }
}
