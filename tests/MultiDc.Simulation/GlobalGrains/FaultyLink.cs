namespace MultiDc.Simulation.GlobalGrains;

/// <summary>Decides how long the messages of one process take, and which of them are lost.</summary>
internal class FaultyLink(ModelWorld world)
{
    public TimeSpan CutUntil { get; set; }

    public TimeSpan SlowUntil { get; set; }

    public TimeSpan LossyUntil { get; set; }

    /// <summary>Null if the message is lost.</summary>
    public TimeSpan? NextDelay()
    {
        var random = world.Random;
        if (world.Now < CutUntil)
        {
            return random.OneIn(2) ? null : CutUntil - world.Now + random.BetweenMilliseconds(0, 1_000);
        }

        if (world.Now < LossyUntil && random.OneIn(5))
        {
            return random.OneIn(3) ? null : random.BetweenMilliseconds(1_000, 6_000);
        }

        return world.Now < SlowUntil && random.OneIn(2) ? random.BetweenMilliseconds(100, 1_600) : world.NextLatency();
    }
}
