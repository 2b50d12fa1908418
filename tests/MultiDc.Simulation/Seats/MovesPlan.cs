namespace MultiDc.Simulation;

/// <summary>How the replicas of a run's group move between silos.</summary>
/// <param name="Pause">The mean time between two moves.</param>
/// <param name="GivenUpOneIn">One move in so many is given up, at any moment; zero: only those whose silo is gone.</param>
/// <param name="RingLostOneIn">One call to the ring in so many gets no answer; zero: each gets one.</param>
/// <param name="Spares">How many silos of each datacenter have no replica when the run begins.</param>
internal sealed record MovesPlan(TimeSpan Pause, int GivenUpOneIn, int RingLostOneIn, int Spares)
{
    /// <summary>See <see cref="LateFounders"/>.</summary>
    public bool HasLateFounders { get; init; }

    public static MovesPlan Draw(RunRandom random) => new(
        random.BetweenMilliseconds(5_000, 60_000), random.PickOf(0, 3, 10), random.PickOf(0, 10, 100), random.Next(1, 3));

    public override string ToString() =>
        $"one in {Pause.TotalSeconds:0.0} s, given up one in {GivenUpOneIn}, the ring does not answer one in {RingLostOneIn}, "
        + $"{Spares} spare silos in each datacenter{(HasLateFounders ? ", late founders" : "")}";
}
