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
        Cost[] costs =
        [
            Cost.Of("Orleans", orleans, order), Cost.Of("JSON", json, order), Cost.Of("Binary", binary, order),
            Cost.Of("Exact", json, signed), Cost.Of("Plain JSON", json, new PlainOrder { Lines = order.Lines }),
        ];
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
                $"{cost.Name}: {cost.Write().Length} bytes stored, "
                + $"{cost.Bytes / (Rounds * writesOfRound)} allocated, {cost.Time / costs[0].Time:0.00} times the processor time");
        }

        Assert.InRange(costs[1].Bytes, 1, 4 * costs[0].Bytes);
        Assert.InRange(costs[2].Bytes, 1, costs[1].Bytes / 2);
        Assert.InRange(costs[4].Bytes, 1, 1.5 * costs[0].Bytes);

        void Measure(Cost cost)
        {
            var (bytes, time) = (GC.GetAllocatedBytesForCurrentThread(), Environment.CpuUsage.TotalTime);
            for (var i = 0; i < writesOfRound; i++)
            {
                cost.Write();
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

    // The other order is checked, because the type of its signature is not plain.
    internal sealed class PlainOrder
    {
        public List<Line> Lines { get; set; } = [];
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

    private sealed record Cost(string Name, Func<BinaryData> Write)
    {
        public long Bytes { get; set; }

        public TimeSpan Time { get; set; }

        public static Cost Of<T>(string name, IGrainStorageSerializer serializer, T state) => new(name, () => serializer.Serialize(state));
    }
}
