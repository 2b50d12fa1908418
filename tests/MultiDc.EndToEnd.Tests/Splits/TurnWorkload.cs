using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Http.Json;
using MultiDc.Client;
using MultiDc.EndToEnd.Application;
using MultiDc.EndToEnd.Tests.Sizes;

namespace MultiDc.EndToEnd.Tests.Splits;

/// <summary>Competes with the other datacenters for one lock, and raises a counter under it. Two holders would count the same.</summary>
internal sealed class TurnWorkload(ApplicationProcess application, IMultiDcClient client, ConcurrentQueue<Turn> turnsOfAll) : IWorkload
{
    private int acknowledged;

    public string Name => "turns";

    public ApplicationProcess Application => application;

    public int Acknowledged => Volatile.Read(ref acknowledged);

    public async Task WriteAsync()
    {
        using var response = await application.TrySendAsync(HttpMethod.Post, "turns");
        if (response is not null)
        {
            turnsOfAll.Enqueue((await response.Content.ReadFromJsonAsync<Turn>())!);
            Interlocked.Increment(ref acknowledged);
        }
    }

    public async Task RequireAllAsync(ApplicationProcess reader)
    {
        var turns = turnsOfAll.OrderBy(static turn => turn.Token).ToList();
        foreach (var (earlier, later) in turns.Zip(turns.Skip(1)))
        {
            Assert.True(earlier.Token < later.Token && earlier.Count < later.Count, $"violation: {later} follows {earlier}");
        }

        var read = Assert.IsType<ReadServed>(await client.GetAsync(SizedSystem.Keyspace, Turn.CounterKey));
        var count = int.Parse(read.Entry?.ValueText() ?? "0", CultureInfo.InvariantCulture);
        Assert.True(count >= turns[^1].Count, $"violation: the counter is {count} after {turns[^1]}");
    }
}
