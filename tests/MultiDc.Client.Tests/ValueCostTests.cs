using System.Text.Json;
using System.Text.Json.Serialization;
using Xunit.Abstractions;

namespace MultiDc.Client.Tests;

/// <summary>Compares typed values with unchecked System.Text.Json. The processor times are meaningful only if no other test runs.</summary>
[Trait("Tier", "long")]
public sealed class ValueCostTests(ITestOutputHelper output)
{
    private const int Rounds = 20;

    [Theory]
    [InlineData(2, 2000)]
    [InlineData(3200, 4)]
    public void The_checks_allocate_a_bounded_multiple_of_unchecked_JSON(int lines, int repeats)
    {
        var numbers = Enumerable.Range(1, lines).ToList();
        Compare("camelCase", numbers.ConvertAll(static at => new Line($"product/{at}", at, 9.99m, ["new", "sale"])), repeats);
        Compare("snake_case", numbers.ConvertAll(static at => new SnakeLine($"product/{at}", at, 9.99m, ["new", "sale"])), repeats);
    }

    private void Compare<T>(string names, T value, int repeats)
    {
        var stored = JsonValueSerializer.Web.Serialize(value);
        Cost[] costs =
        [
            new(() => JsonSerializer.SerializeToUtf8Bytes(value, JsonSerializerOptions.Web)),
            new(() => JsonValueSerializer.Web.Serialize(value)),
            new(() => JsonSerializer.Deserialize<T>(stored.Span, JsonSerializerOptions.Web)),
            new(() => JsonValueSerializer.Web.Deserialize<T>(stored)),
        ];
        for (var round = -Rounds; round < Rounds; round++)
        {
            foreach (var cost in costs)
            {
                // The first half warms up.
                (round < 0 ? cost with { } : cost).Measure(repeats);
            }
        }

        output.WriteLine(
            $"{names}, {stored.Length} bytes: a write takes {costs[1].Time / costs[0].Time:0.0} times the processor time "
            + $"({costs[1].Time.TotalMicroseconds / (Rounds * repeats):0.0} µs), and a read {costs[3].Time / costs[2].Time:0.0} times");

        // A checked write also reads.
        Assert.InRange(costs[1].Bytes, 1, 6 * (costs[0].Bytes + costs[2].Bytes));

        // Names with underscores are matched in a pass of their own.
        Assert.InRange(costs[3].Bytes, 1, 3 * costs[2].Bytes);
    }

    private sealed record Line(string ProductName, int Count, decimal UnitPrice, List<string> Tags);

    private sealed record SnakeLine(
        [property: JsonPropertyName("product_name")] string ProductName, int Count,
        [property: JsonPropertyName("unit_price")] decimal UnitPrice, List<string> Tags);

    private sealed record Cost(Action Work)
    {
        public long Bytes { get; private set; }

        public TimeSpan Time { get; private set; }

        public void Measure(int repeats)
        {
            var (bytes, time) = (GC.GetAllocatedBytesForCurrentThread(), Environment.CpuUsage.TotalTime);
            for (var i = 0; i < repeats; i++)
            {
                Work();
            }

            Bytes += GC.GetAllocatedBytesForCurrentThread() - bytes;
            Time += Environment.CpuUsage.TotalTime - time;
        }
    }
}
