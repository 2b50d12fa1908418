namespace MultiDc.Simulation.Registers;

/// <summary>What one datacenter has got of a counter that all three raise.</summary>
/// <param name="Applied">Its additions that were applied.</param>
/// <param name="Failed">Those that were rejected, or whose outcome is unknown.</param>
/// <param name="MedianWait">The median time of an addition.</param>
/// <param name="LongestWait">The longest.</param>
internal sealed record ContentionShare(int Applied, int Failed, TimeSpan MedianWait, TimeSpan LongestWait);

/// <summary>Three proposers raise one counter at once, without faults. It shows whether one of them starves.</summary>
internal static class Contention
{
    /// <param name="seed">The run.</param>
    /// <param name="roundTripsMs">Between datacenters 0 and 1, 0 and 2, and 1 and 2.</param>
    /// <param name="maxClockSkew">How much the clocks may differ.</param>
    /// <param name="duration">The virtual time.</param>
    /// <param name="meanThinkTime">How long a client waits before each addition.</param>
    public static ContentionShare[] Go(
        ulong seed, double[] roundTripsMs, TimeSpan maxClockSkew, TimeSpan duration, TimeSpan meanThinkTime = default)
    {
        using RegisterWorld world = new(
            new() { MaxClockSkew = maxClockSkew }, new(seed),
            (from, to) => TimeSpan.FromMilliseconds(from == to ? 0.5 : roundTripsMs[from + to - 1]));
        var answers = Array.ConvertAll(world.Proposers, static _ => new List<(TimeSpan Wait, bool IsApplied)>());
        var working = answers.Length;
        Array.ForEach(world.Proposers, proposer => Next(new(world, proposer, proposer.Datacenter), answers[proposer.Datacenter]));
        world.RunUntil(() => working == 0);
        return Array.ConvertAll(answers, static all => new ContentionShare(
            all.Count(static one => one.IsApplied), all.Count(static one => !one.IsApplied), all.Order().ElementAt(all.Count / 2).Wait,
            all.Max().Wait));

        void Next(RegisterClient client, List<(TimeSpan, bool)> own) =>
            world.Events.After(world.Random.Around(meanThinkTime), () => Raise(client, own));

        void Raise(RegisterClient client, List<(TimeSpan, bool)> own)
        {
            var start = world.Events.Now;
            if (start >= duration)
            {
                working--;
                return;
            }

            client.Begin(RegisterWorld.CounterKey, isRead: false, TimeSpan.FromSeconds(10), () =>
            {
                own.Add((world.Events.Now - start, client.Failure is null));
                Next(client, own);
            });
        }
    }
}
