using MultiDc.OrleansProviders.GrainStorage.Serialization;
using Orleans.Storage;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>Compares the checked serializer with Orleans' own. The processor times are meaningful only if no other test runs.</summary>
[Trait("Tier", "long")]
public sealed class CheckCostTests(ITestOutputHelper output) : ProviderTests
{
    private const int Rounds = 20;

    [Theory]
    [InlineData(2, 1000)]
    [InlineData(3200, 2)]
    public void The_check_allocates_a_bounded_multiple_of_an_unchecked_write(int lines, int writesOfRound)
    {
        var services = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault());
        var orleans = services.GetRequiredService<IGrainStorageSerializer>();
        var json = StateSerializer.For(services, new() { GrainStorageSerializer = orleans });
        var binary = StateSerializer.For(services, new() { GrainStorageSerializer = orleans, StateFormat = GrainStateFormat.Binary });
        var order = new Order { Lines = [.. Enumerable.Range(1, lines).Select(NewLine)] };
        var signed = new Order { Lines = order.Lines, Signature = new byte[] { 1, 2 } };
        Cost[] costs = [new("Orleans", orleans, order), new("JSON", json, order), new("Binary", binary, order), new("Exact", json, signed)];
        for (var round = -Rounds; round < Rounds; round++)
        {
            foreach (var cost in costs)
            {
                // The first half warms up.
                Measure(round < 0 ? cost with { } : cost);
            }
        }

        foreach (var cost in costs)
        {
            output.WriteLine(
                $"{cost.Name}: {cost.Serializer.Serialize(cost.State).ToMemory().Length} bytes stored, "
                + $"{cost.Bytes / (Rounds * writesOfRound)} allocated, {cost.Time / costs[0].Time:0.00} times the processor time");
        }

        Assert.InRange(costs[1].Bytes, 1, 4 * costs[0].Bytes);
        Assert.InRange(costs[2].Bytes, 1, costs[1].Bytes / 2);

        void Measure(Cost cost)
        {
            var (bytes, time) = (GC.GetAllocatedBytesForCurrentThread(), Environment.CpuUsage.TotalTime);
            for (var i = 0; i < writesOfRound; i++)
            {
                cost.Serializer.Serialize(cost.State);
            }

            cost.Bytes += GC.GetAllocatedBytesForCurrentThread() - bytes;
            cost.Time += Environment.CpuUsage.TotalTime - time;
        }
    }

    private static Line NewLine(int number) =>
        new() { Product = $"product/{number}", Count = number, Price = 9.99m, Tags = ["new", "sale"] };

    [GenerateSerializer]
    internal sealed class Order
    {
        [Id(0)]
        public List<Line> Lines { get; set; } = [];

        [Id(1)]
        public ReadOnlyMemory<byte>? Signature { get; set; }
    }

    [GenerateSerializer]
    internal sealed class Line
    {
        [Id(0)]
        public string Product { get; set; } = "";

        [Id(1)]
        public int Count { get; set; }

        [Id(2)]
        public decimal Price { get; set; }

        [Id(3)]
        public List<string> Tags { get; set; } = [];
    }

    private sealed record Cost(string Name, IGrainStorageSerializer Serializer, Order State)
    {
        public long Bytes { get; set; }

        public TimeSpan Time { get; set; }
    }
}
