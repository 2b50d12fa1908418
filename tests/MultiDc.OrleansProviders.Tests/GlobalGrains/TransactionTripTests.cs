using MultiDc.OrleansProviders.Tests.SharedState;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>How many round trips between datacenters an Orleans transaction of two grains takes, in virtual time.</summary>
[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class TransactionTripTests(World world) : WorldTests(world)
{
    private const string Claim = "write owners";
    private const string Write = "write state";

    [Fact]
    public async Task Two_cold_grains_take_four_round_trips()
    {
        var (first, second) = (PurseOf("us", 1), PurseOf("us", 2));

        // Both grains are claimed and loaded at the same time. Then the participant prepares, and the manager commits.
        var trips = await CountAsync(
            () => Task.WhenAll(first.AddAsync(-1), second.AddAsync(1)),
            (0, Claim), (0, Claim), (1, Write), (1, Write), (2, Write), (3, Write));

        Assert.Equal(4, trips);
    }

    [Fact]
    public async Task Two_warm_local_grains_take_two_round_trips()
    {
        var transfer = await WarmUpAsync(manager: "us", participant: "us");

        Assert.Equal(2, await CountAsync(transfer, (0, Write), (1, Write)));
    }

    [Fact]
    public async Task A_warm_remote_participant_takes_four_round_trips()
    {
        var transfer = await WarmUpAsync(manager: "us", participant: "asia");

        var trips = await CountAsync(
            transfer,
            (0, "call AddAsync"), (0.5, "reply AddAsync"), (1, "call Prepare"), (1.5, Write), (2.5, "call Prepared"), (3, Write));

        Assert.Equal(4, trips);
    }

    [Fact]
    public async Task A_warm_remote_manager_takes_four_round_trips()
    {
        var transfer = await WarmUpAsync(manager: "asia", participant: "us");

        var trips = await CountAsync(
            transfer,
            (0, "call AddAsync"), (0.5, "reply AddAsync"), (1, "call PrepareAndCommit"), (1, Write), (2, "call Prepared"), (2.5, Write),
            (3.5, "reply PrepareAndCommit"));

        Assert.Equal(4, trips);
    }

    private IPurseGrain PurseOf(string home, int number) => Service<IGrainFactory>("us").GetGrain<IPurseGrain>($"{home}/{Key}-{number}");

    // Orleans makes the first grain that a transaction changes its manager.
    private async Task<Func<Task>> WarmUpAsync(string manager, string participant)
    {
        var (first, second) = (PurseOf(manager, 1), PurseOf(participant, 2));
        await Task.WhenAll(first.WakeAsync(), second.WakeAsync());
        return async () =>
        {
            await first.AddAsync(-1);
            await second.AddAsync(1);
        };
    }

    private Task<double> CountAsync(Func<Task> calls, params (double At, string Name)[] needed) =>
        World.Network.CountAsync(Key, () => Service<ITransactionClient>("us").RunTransaction(TransactionOption.Create, calls), needed);
}
