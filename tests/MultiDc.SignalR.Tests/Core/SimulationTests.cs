using MultiDc.Seeding;

namespace MultiDc.SignalR.Tests.Core;

/// <summary>Compares what each simulated connection has received with what was sent. MULTIDC_SEEDS sets the number of seeds.</summary>
public sealed class SimulationTests
{
    private static IEnumerable<int> Seeds => Enumerable.Range(
        (int)(TestSeed.First % 1_000_000_000), int.Parse(Environment.GetEnvironmentVariable("MULTIDC_SEEDS") ?? "15"));

    [Fact]
    public void Loss_and_reordering_close_no_connection_and_lose_no_message() =>
        Assert.All(Seeds.Take(5), static seed => Assert.DoesNotContain(Run(seed, hasOutages: false), static one => one.IsClosed));

    [Fact]
    public void Under_partitions_and_restarts_a_connection_has_every_message_or_is_closed()
    {
        var served = Seeds.SelectMany(static seed => Run(seed, hasOutages: true)).Where(static one => one.Received.Count > 0).ToArray();

        // Closing everything, or nothing, would prove little.
        Assert.InRange(served.Count(static one => one.IsClosed), served.Length / 10, served.Length * 9 / 10);
    }

    private static SimulatedWorld.Connection[] Run(int seed, bool hasOutages)
    {
        var world = new SimulatedWorld(seed, hasOutages);
        world.Run();
        var survivors = world.Processes.FindAll(static process => process.IsUp);
        foreach (var sender in world.Processes)
        {
            // Of a crashed sender, those messages count whose send a survivor knows to have returned.
            var owed = sender.IsUp ? sender.Messages.Count : survivors.Max(one => one.Witnessed.GetValueOrDefault(sender.Id));
            Assert.True(!sender.IsUp || sender.Outbox.Completed == sender.Outbox.Next, $"seed {seed}: a send has not returned");
            foreach (var server in world.Processes.Where(server => server != sender))
            {
                server.Connections.ForEach(connection => Check(seed, connection, sender, server.IsUp && !connection.IsClosed ? owed : 0));
            }
        }

        return [.. world.Processes.SelectMany(static process => process.Connections)];
    }

    private static void Check(int seed, SimulatedWorld.Connection connection, SimulatedWorld.Process sender, long owed)
    {
        var sent = sender.Messages.FindAll(message => message.Group == connection.Group);
        var received = connection.Received.FindAll(message => message.Sender == sender);
        var numbers = string.Join(' ', received.Select(static message => message.Number));
        var unbroken = received is [] ? [] : sent.Skip(sent.IndexOf(received[0])).Take(received.Count);
        Assert.True(unbroken.SequenceEqual(received), $"violation: seed {seed}: a connection has a broken sequence: {numbers}");

        var missed = sent.Where(message => message.Number < owed && message.At > connection.ConnectedAt).Except(received).FirstOrDefault();
        Assert.True(missed is null, $"violation: seed {seed}: an open connection lacks message {missed?.Number}. It has: {numbers}");
    }
}
