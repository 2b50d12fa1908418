using System.Text.Json;
using MultiDc.Grains;

namespace MultiDc.Consul.Tests.InMemory;

public sealed class ConcurrencyTests : MemoryTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Plain_puts_to_one_key_all_succeed(bool isLocked)
    {
        var holder = isLocked ? await Api.CreateSessionAsync() : "-";
        await Api.GivenAsync(isLocked ? $"/v1/kv/a?acquire={holder}" : "/v1/kv/a");
        Assert.All(await RaceAsync(64, (api, i) => api.PutAsync("/v1/kv/a", $"{i}")), static answer => answer.Is("200 true"));
        (await Api.GetAsync("/v1/kv/a")).Pick("0.Session").Is($"200 {holder}");
    }

    [Fact]
    public async Task A_set_in_a_transaction_succeeds_although_another_writer_always_comes_first()
    {
        var (created, other) = ((await Api.GivenAsync("/v1/kv/hot", "0")).Index, Memory.Store.CreateClient(new()));
        Memory.Store.Faults.OnWrite = (_, write) => write is not BatchOperation ? null : WriteFault.Custom(async send =>
        {
            await other.PutAsync("consul", "kv/hot", "other");
            return await send();
        });
        const string set = """{"KV":{"Verb":"set","Key":"hot","Value":"eA=="}}""";
        (await Api.PutAsync("/v1/txn", $"[{set}]")).Pick("Results.0.KV.CreateIndex").Is($"200 {created}");
        (await Api.GetAsync("/v1/kv/hot?raw")).Is("200 x");

        // What it has read must still hold.
        await Api.GivenAsync("/v1/kv/hot", "0");
        (await Api.PutAsync("/v1/txn", $$$"""[{"KV":{"Verb":"get","Key":"hot"}},{{{set}}}]""")).Is("500 others have changed*");
    }

    [Fact]
    public async Task Increments_by_cas_sum_up()
    {
        await Api.GivenAsync("/v1/kv/n", "0");
        await RaceAsync(8, static async (api, _) =>
        {
            for (var done = 0; done < 10;)
            {
                var seen = await api.GetAsync("/v1/kv/n?raw");
                var answer = await api.PutAsync($"/v1/kv/n?cas={seen.Index}", $"{int.Parse(seen.Text) + 1}");
                Assert.Equal(200, answer.Status);
                done += answer.Text == "true" ? 1 : 0;
            }

            return true;
        });
        (await Api.GetAsync("/v1/kv/n?raw")).Is("200 80");
    }

    [Fact]
    public async Task A_transaction_never_reads_half_of_another()
    {
        await RaceAsync(8, static async (api, i) =>
        {
            for (var round = 0; round < 10; round++)
            {
                await api.GivenAsync("/v1/txn", Both("set", (10 * i) + round));
                var read = await api.GivenAsync("/v1/txn", Both("get", 0));
                Assert.True(read.Number("Results.0.KV.Flags") == read.Number("Results.1.KV.Flags"), $"violation: {read}");
            }

            return true;
        });

        static string Both(string verb, int flags) =>
            JsonSerializer.Serialize("ab".Select(key => new { KV = new { Verb = verb, Key = key, Flags = flags } }));
    }

    [Fact]
    public async Task One_of_many_sessions_gets_a_lock()
    {
        var answers = await RaceAsync(16, async (api, _) => await api.PutAsync($"/v1/kv/l?acquire={await api.CreateSessionAsync()}"));
        Assert.Equal([.. Enumerable.Repeat("200 false", 15), "200 true"], answers.Select(static answer => $"{answer}").Order());
    }

    [Fact]
    public async Task A_session_that_ends_while_it_acquires_holds_nothing()
    {
        var session = await Api.CreateSessionAsync();
        await RaceAsync(16, (api, i) => api.PutAsync(i == 8 ? $"/v1/session/destroy/{session}" : $"/v1/kv/l/{i}?acquire={session}"));
        await Wait.UntilAsync("no key is held", () => Api.GetAsync("/v1/kv/l/?recurse"), answer => !answer.Text.Contains(session));
    }

    [Fact]
    public async Task Trees_larger_than_a_page_and_a_batch_are_read_and_deleted_whole()
    {
        for (var i = 0; i < 600; i++)
        {
            await Memory.Store.Client.PutAsync("consul", $"kv/t/{i:000}", "x");
        }

        (await Api.GetAsync("/v1/kv/t/?recurse")).Pick("# 0.Key 599.Key").Is("200 600 t/000 t/599");
        (await Api.DeleteAsync("/v1/kv/t/?recurse")).Is("200 true");
        (await Api.GetAsync("/v1/kv/?keys")).Is("200 []");
    }

    // Over two gateways. Each write takes a moment, as on a network, so that the callers really overlap.
    private async Task<T[]> RaceAsync<T>(int callers, Func<Api, int, Task<T>> call)
    {
        Memory.Store.Faults.OnWrite = static (_, _) => WriteFault.Custom(static async send =>
        {
            await Task.Delay(1);
            return await send();
        });
        await using var second = await Gateway.StartAsync(Memory.Store.Client, Memory.Time);
        return await Task.WhenAll(Enumerable.Range(0, callers).Select(i => call(i % 2 == 0 ? Api : second.Api, i)));
    }
}
