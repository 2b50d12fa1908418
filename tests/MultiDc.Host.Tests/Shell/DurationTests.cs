using System.Globalization;
using MultiDc.CommandLine;
using MultiDc.Host.Tests.Commands;

namespace MultiDc.Host.Tests.Shell;

[Trait("Tier", "quick")]
public sealed class DurationTests
{
    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Every_written_length_is_read_back_and_no_other_order_of_its_parts(int seed)
    {
        var random = new Random(seed);
        (string Name, long Ms)[] units = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];
        for (var round = 0; round < 2_000; round++)
        {
            var parts = units.Where(_ => random.Next(2) == 0)
                .Select(unit => (Unit: unit, Number: random.NextInt64(1L << random.Next(1, 39)) / (random.Next(2) == 0 ? 1m : 1000m)))
                .ToArray();
            string[] texts = [.. parts.Select(static part => part.Number.ToString(CultureInfo.InvariantCulture) + part.Unit.Name)];
            decimal? expected = parts.Length == 0 ? null : parts.Sum(static part => part.Number * part.Unit.Ms);

            Assert.Equal(expected, Duration.Parse(string.Concat(texts), Millisecond));
            Assert.Equal(expected / 1000, Duration.Parse(string.Concat(texts), TimeSpan.FromSeconds(1)));
            Assert.Equal(parts.Length == 1 ? expected : null, Duration.Parse(string.Concat(Enumerable.Reverse(texts)), Millisecond));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Any_text_is_refused_or_has_only_numbers_and_units(int seed)
    {
        var random = new Random(seed);
        var accepted = 0;
        for (var round = 0; round < 20_000; round++)
        {
            var text = new string(random.GetItems<char>("01999999.dhmssM-, e\n٣", random.Next(random.Next(40))));
            if (Duration.Parse(text, Millisecond) is { } length)
            {
                accepted++;
                Assert.Matches(@"\A[0-9][0-9.dhms]*[dhms]\z", text);
                Assert.True(length >= 0);
            }
        }

        Assert.InRange(accepted, 100, 10_000);
    }

    [Theory]
    [InlineData(1200, "--ttl", "put k v --ttl 20m")]
    [InlineData(1200, "--ttl", "put k v --ttl 1200")]
    [InlineData(1200, "--ttl", "put k v --ttl 1.2e3")]
    [InlineData(0.5, "--timeout", "get k --timeout 500ms")]
    [InlineData(10, "--timeout", "get k")]
    [InlineData(48, "--backup-age", "doctor --backup-age 2d")]
    [InlineData(2, "--backup-age", "doctor --backup-age 2")]
    [InlineData(90, "--days", "certs client a --days 90d")]
    [InlineData(1.5, "--minutes", "drill overload --minutes 90s")]
    [InlineData(5400, "--seconds", "demo --seconds 1h30m")]
    public void A_bare_number_has_the_unit_of_its_option(double expected, string name, string line)
    {
        var parsed = HelpTests.Root().Parse(line);
        var given = parsed.CommandResult.Children.OfType<System.CommandLine.Parsing.OptionResult>().Single(one => one.Option.Name == name);

        Assert.Empty(parsed.Errors);
        Assert.Equal(expected, Convert.ToDouble(given.GetValueOrDefault<object>(), CultureInfo.InvariantCulture));
    }

    [Theory]
    [InlineData("--ttl must be 1 to 31622400 seconds", "put k v --ttl 367d")]
    [InlineData("--timeout must be 0.001 to 3600 seconds", "get k --timeout NaN")]
    [InlineData("--days: '36h' is not a whole number of days", "certs client a --days 36h")]
    [InlineData("--days must be 1 to 3650 days", "certs client a --days 999999999999d")]
    public async Task A_wrong_time_is_explained(string problem, string line)
    {
        var (exitCode, _, error) = await new CommandRun(new()).RunAsync(line.Split(' '));
        Assert.Equal((2, $"multidc: {problem}"), (exitCode, error.Split(Environment.NewLine)[0]));
    }

    [Fact]
    public async Task Batches_and_levels_take_units_too()
    {
        var command = new CommandRun(new());
        await command.RunAsync("batch", "--then", "put k v ttl 20m");
        await command.RunAsync("get", "k", "--level", "bounded:1m");

        Assert.Equal("batch default then put k 'v' for 00:20:00", command.Client.Asked.First());
        Assert.Equal("at most 60000 ms old", Assert.Single(command.Client.Levels).ToString());
    }
}
