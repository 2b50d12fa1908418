namespace MultiDc.OrleansApplications.Tests.Differential;

internal enum Operation
{
    Add,
    AddWithoutStoring,
    AddThroughGrain,
    Read,
    DescribeContext,
    DescribeContextAsGuest,
    Fail,
    Enumerate,
    StartShortTimer,
    StartLongTimer,
    RemindSoon,
    RemindTomorrow,
    Cancel,
    CancelBeforeCalling,
    CallOneWay,
    Publish,
    PublishThroughGrain,
    PublishToClient,
    Remember,
    Join,
    Announce,
    Deactivate,
    Settle,

    /// <summary>One caller keeps calling for so long that an optimization may move the grain.</summary>
    Burst,
    BurstWithoutStoring,
}

/// <param name="Operation">What to do.</param>
/// <param name="Caller">The index of the silo or client that does it.</param>
/// <param name="Grain">The index of the grain.</param>
/// <param name="Number">An amount or count.</param>
internal sealed record Step(Operation Operation, int Caller, int Grain, int Number);

/// <summary>Generates a sequence of steps whose results do not depend on timing.</summary>
internal static class GrainProgram
{
    public const int Grains = 3;

    private const int StepsBeforeBurst = 20;
    private const int StepsAfterBurst = 20;

    // These wait for the long timers, which must still be pending during the burst.
    private static readonly Operation[] Waiting = [Operation.Deactivate, Operation.Settle];
    private static readonly Operation[] Bursts = [Operation.Burst, Operation.BurstWithoutStoring];
    private static readonly Operation[] Early = [.. Enum.GetValues<Operation>().Except(Bursts).Except(Waiting)];
    private static readonly Operation[] Late = [.. Enum.GetValues<Operation>().Except(Bursts).Except([Operation.StartLongTimer])];

    public static IReadOnlyList<Step> Generate(int seed, int callers)
    {
        var random = new Random(seed);
        return
        [
            .. random.GetItems(Early, StepsBeforeBurst).Select(Place),
            Place(random.GetItems(Bursts, 1)[0]),
            .. random.GetItems(Late, StepsAfterBurst).Select(Place),
            Place(Operation.Announce),
            Place(Operation.Remember),
            Place(Operation.Settle),
        ];

        Step Place(Operation operation) => new(operation, random.Next(callers), random.Next(Grains), random.Next(1, 100));
    }
}
