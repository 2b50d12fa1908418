using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using MultiDc.EndToEnd.Tests.Walk;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;
using static MultiDc.EndToEnd.Tests.Samples.SamplePage;

namespace MultiDc.EndToEnd.Tests.Samples;

/// <summary>
/// An Orleans application with a cluster in each datacenter loses one under load, with its silo of MultiDc. It is the fleet as its README
/// starts it: real processes, TLS, and a user with rights on one prefix. Two clusters survive, so they compete for every reminder.
/// </summary>
[Trait("Group", "scenarios")]
public sealed partial class LostDatacenterTests(ITestOutputHelper output)
{
    private const string Fleet = "MultiDc.Fleet";
    private const string Contested = "contested";
    private const int TicksAfterTakeover = 4;
    private static readonly string[] Devices = [.. Enumerable.Range(1, 6).Select(static number => $"device-{number}")];
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task Grains_keep_what_was_acknowledged_have_one_writer_and_get_each_tick_once()
    {
        await using var newcomer = new Newcomer(output);
        try
        {
            // The fleet logs each tick at this level.
            var steps = StepsOf(Fleet, "## Three datacenters").Select(static step =>
                new Step(step.Text.Replace(" --environment", " --Logging:LogLevel:MultiDc.Fleet=Debug --environment"), IsProgram: false));
            await newcomer.FollowAsync(Command("export Fleet__SilenceSeconds=4 Fleet__SimulatedDevices=2"));
            await newcomer.FollowAsync([.. steps]);
            await LoseDatacenterAsync(newcomer);
            await newcomer.FollowAsync(StepsOf(Fleet, "### End the trial"));
        }
        finally
        {
            await newcomer.FollowAsync(Command("tail -n 30 ~/fleet-trial/dc?.log || true"));
            await newcomer.FollowAsync(Command("MULTIDC_LOCAL=~/fleet-trial infra/local/local.sh down || true"));
        }
    }

    private async Task LoseDatacenterAsync(Newcomer newcomer)
    {
        await using var load = new FleetLoad();
        Array.ForEach(Devices, device => load.Start(device, datacenter: 1, other: 2));
        load.Start(Contested, datacenter: 1, other: 3);
        load.Start(Contested, datacenter: 2, other: 2);
        await UntilAsync("dc1 fires all reminders", () => !Devices.Except(TicksIn(1).Select(static tick => tick.Device)).Any());
        await UntilAsync("all devices have reported", () => Devices.All(device => Acknowledged(device).Any()));
        await UntilAsync("an activation that is behind is refused", () => load.Sent.Any(static sent => sent.IsRefused));

        await ReadAsync("pump-dc1-1", static _ => true);

        var killedAt = Stopwatch.GetTimestamp();
        await newcomer.FollowAsync(StepsOf(Fleet, "### Lose a datacenter").SkipLast(1).ToArray());
        var deadAt = Stopwatch.GetTimestamp();
        await UntilAsync("all grains answer again", () => Devices.All(device => Acknowledged(device).Any(sent => sent.SentAt > deadAt)));
        var answeredAt = Devices.Max(device => Acknowledged(device).First(sent => sent.SentAt > deadAt).AnsweredAt);
        output.WriteLine($"MEASURED: the kill took {Seconds(deadAt)}; all grains wrote again {Seconds(answeredAt)} after it began");

        await UntilAsync("all reminders go on", () => TakenOver() > 0);
        output.WriteLine($"MEASURED: all reminders had fired again after {Seconds(Stopwatch.GetTimestamp())}");
        await UntilAsync("more ticks", () => TakenOver() >= TicksAfterTakeover);
        await newcomer.FollowAsync(StepsOf(Fleet, "### Lose a datacenter").TakeLast(1).ToArray());
        await ReadAsync("pump-dc1-1", static device => device.IsSilent);
        await load.StopAsync();

        foreach (var reports in load.Sent.GroupBy(static sent => sent.Device))
        {
            AssertOneHistory([.. reports], (await ReadAsync(reports.Key, static _ => true)).Reports);
        }

        var ticks = Enumerable.Range(1, 3).SelectMany(TicksIn).ToArray();
        Assert.Empty(ticks.CountBy(static tick => tick).Where(static tick => tick.Value > 1).ToArray());
        output.WriteLine($"MEASURED: {load.Sent.Count(static sent => sent.IsAcknowledged)} reports acknowledged, "
            + $"{load.Sent.Count(static sent => sent.IsRefused)} refused as behind, {ticks.Length} ticks");

        IEnumerable<SentReport> Acknowledged(string device) => load.Sent.Where(sent => sent.Device == device && sent.IsAcknowledged);

        // Of the device with the fewest: its ticks after the last one of dc1.
        int TakenOver()
        {
            var (before, after) = (TicksIn(1).ToLookup(static tick => tick.Device), TicksIn(2).Concat(TicksIn(3)).ToArray());
            return Devices.Min(device =>
                after.Count(tick => tick.Device == device && tick.Number > before[device].Max(static earlier => earlier.Number)));
        }

        IEnumerable<Tick> TicksIn(int datacenter) => TickLine()
            .Matches(File.ReadAllText(newcomer.PathOf($"fleet-trial/dc{datacenter}.log")))
            .Select(static line => line.Groups)
            .Select(static parts => new Tick(parts[2].Value, parts[3].Value, long.Parse(parts[1].Value, CultureInfo.InvariantCulture)));

        string Seconds(long until) => $"{Stopwatch.GetElapsedTime(killedAt, until).TotalSeconds:0.0} s";

        async Task<FleetDevice> ReadAsync(string name, Func<FleetDevice, bool> good) => (await Poll.UntilAsync(
            $"the state of {name}", () => load.ReadAsync(3, name), device => device is not null && good(device),
            static device => $"{device}", Patience))!;
    }

    // Each stored report raises the count by one. A lost write, or two writers that both win, would give a count twice.
    private static void AssertOneHistory(SentReport[] reports, long stored)
    {
        var acknowledged = reports.Where(static sent => sent.IsAcknowledged).OrderBy(static sent => sent.Reports).ToArray();
        foreach (var (earlier, later) in acknowledged.Zip(acknowledged.Skip(1)))
        {
            Assert.True(earlier.Reports < later.Reports && earlier.SentAt < later.AnsweredAt, $"{earlier} and {later}");
        }

        Assert.InRange(stored, acknowledged[^1].Reports, reports.Count(static sent => !sent.IsRefused));
    }

    private static async Task UntilAsync(string what, Func<bool> condition) =>
        await Poll.UntilAsync(what, () => Task.FromResult(condition()), static holds => holds, static _ => "not yet", Patience);

    [GeneratedRegex(@"Tick (\d+) of (\S+) in the schedule from (\d+)\n")]
    private static partial Regex TickLine();

    private sealed record Tick(string Device, string Schedule, long Number);
}
