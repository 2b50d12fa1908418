using MultiDc.Consul.Services;
using Xunit.Abstractions;

namespace MultiDc.Consul.Tests.InMemory;

/// <summary>A pass over the instances allocates memory for each, so the allocations of the process count such passes.</summary>
[CollectionDefinition(nameof(CatalogCostTests), DisableParallelization = true), Collection(nameof(CatalogCostTests))]
public sealed class CatalogCostTests(ITestOutputHelper output) : MemoryTests
{
    private const int Queries = 50;
    private const int Instances = 1000;
    private const int BytesOfOnePass = 600;

    [Theory]
    [InlineData("catalog/services")]
    [InlineData("agent/service/w0")]
    public async Task Waiting_queries_do_not_each_visit_all_instances(string route)
    {
        await RegisterAsync(0, 10);
        var withFew = await AllocatedByWakingAsync(route);
        await RegisterAsync(10, Instances);
        var withMany = await AllocatedByWakingAsync(route);

        var perInstance = (withMany - withFew) / Instances;
        output.WriteLine($"{perInstance} bytes per instance for {Queries} queries");
        Assert.True(perInstance < 5 * BytesOfOnePass, $"{Queries} queries allocate {perInstance} bytes per instance");
    }

    [Fact]
    public async Task Queries_share_a_list_only_if_they_ask_for_the_same()
    {
        await Api.RegisterAsync("""{"Name":"a","Tags":["x"]}""");
        await Api.GivenAsync(
            "/v1/catalog/register", """{"Node":"n","Address":"192.0.2.1","NodeMeta":{"k":"v"},"Service":{"Service":"b"}}""");

        (await Api.GetAsync("/v1/catalog/services")).Is("""200 {"a":["x"],"b":[]}""");
        (await Api.GetAsync("/v1/catalog/services?node-meta=k:v")).Is("""200 {"b":[]}""");
        (await Api.GetAsync("/v1/catalog/services?filter=ServiceName%3D%3Da")).Is("""200 {"a":["x"]}""");

        await Api.GivenAsync("/v1/catalog/register", """{"Node":"n","Address":"192.0.2.1","NodeMeta":{"k":"other"}}""");
        (await Api.GetAsync("/v1/catalog/services?node-meta=k:v")).Is("200 {}");
    }

    [Fact]
    public void Lists_that_fail_or_exceed_the_limit_are_not_kept()
    {
        var lists = new ServiceLists();
        Assert.Throws<TimeoutException>(() => lists.Find("small", static () => throw new TimeoutException()));
        var small = lists.Find("small", static () => [new("a", [])]);
        var large = lists.Find("large", static () => [new("a", new string[ServiceLists.MaxBytes / 8])]);

        Assert.Same(small, lists.Find("small", static () => []));
        Assert.NotSame(large, lists.Find("large", static () => []));
    }

    private async Task RegisterAsync(int first, int count)
    {
        foreach (var number in Enumerable.Range(first, count))
        {
            await Api.RegisterAsync($$"""{"Name":"s{{number % 10}}","ID":"w{{number}}"}""");
        }
    }

    // The least of several rounds leaves out what happens only once, such as new connections.
    private async Task<long> AllocatedByWakingAsync(string route)
    {
        var least = long.MaxValue;
        for (var round = 0; round < 3; round++)
        {
            await Api.RegisterAsync("""{"Name":"passing"}""");
            await Memory.WaitForMirrorAsync(Api);
            var target = $"/v1/{route}?index={(await Api.GetAsync($"/v1/{route}")).Index}";
            Task<Answer>[] queries = [.. Enumerable.Range(0, Queries).Select(_ => Api.GetAsync(target))];
            await Wait.UntilAsync("all wait", () => Memory.Gateway.Waiting == Queries);

            var before = GC.GetTotalAllocatedBytes(precise: true);
            await Api.GivenAsync("/v1/agent/service/deregister/passing");
            var answers = await Task.WhenAll(queries).WaitAsync(Wait.Patience);
            least = Math.Min(least, GC.GetTotalAllocatedBytes(precise: true) - before);
            Assert.All(answers, static answer => Assert.True(answer.Status == 200 && !answer.Text.Contains("\"passing\":"), $"{answer}"));
        }

        return least;
    }
}
