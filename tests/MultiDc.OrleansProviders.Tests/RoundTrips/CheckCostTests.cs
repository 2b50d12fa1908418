using MultiDc.OrleansProviders.GrainStorage.Json;
using Orleans.Storage;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>Compares the checked serializer with Orleans' own. The processor times are meaningful only if no other test runs.</summary>
[Trait("Tier", "long")]
public sealed class CheckCostTests(ITestOutputHelper output) : ProviderTests
{
    private const int Rounds = 10;

    [Theory]
    [InlineData(2, 1000)]
    [InlineData(3200, 2)]
    public void The_check_allocates_a_bounded_multiple_of_an_unchecked_write(int lines, int writesOfRound)
    {
        var services = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault());
        var orleans = services.GetRequiredService<IGrainStorageSerializer>();
        var ours = CheckedJsonSerializer.ReplaceDefault(services, orleans);
        var order = new Order { Lines = [.. Enumerable.Range(1, lines).Select(NewLine)] };
        var (plain, withCheck) = (new Cost(), new Cost());
        for (var round = -Rounds; round < Rounds; round++)
        {
            // The first half warms up.
            Measure(orleans, round < 0 ? new() : plain);
            Measure(ours, round < 0 ? new() : withCheck);
        }

        var writes = Rounds * writesOfRound;
        output.WriteLine(
            $"{ours.Serialize(order).ToMemory().Length} bytes of JSON: {withCheck.Bytes / writes} bytes allocated per write, against "
            + $"{plain.Bytes / writes}; {withCheck.Time / plain.Time:0.0} times the processor time");
        Assert.InRange(withCheck.Bytes, plain.Bytes, 4 * plain.Bytes);

        void Measure(IGrainStorageSerializer serializer, Cost cost)
        {
            var (bytes, time) = (GC.GetAllocatedBytesForCurrentThread(), Environment.CpuUsage.TotalTime);
            for (var i = 0; i < writesOfRound; i++)
            {
                serializer.Serialize(order);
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

    private sealed class Cost
    {
        public long Bytes { get; set; }

        public TimeSpan Time { get; set; }
    }
}
