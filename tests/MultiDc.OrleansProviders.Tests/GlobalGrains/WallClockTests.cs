using System.Text;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.Testing.Time;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>The wall clock of the silo "vm" jumps, as after a pause of all its clocks. Its next regular renewal is hours away.</summary>
[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class WallClockTests(World world) : WorldTests(world)
{
    private readonly SteppedWallClock leaseClock = new();
    private readonly SteppedWallClock permitClock = new();
    private readonly ClientFaults faults = new();

    private ITallyGrain Grain => Tally("vm", $"vm/{Key}");

    [Theory, InlineData(1), InlineData(-1)]
    public Task A_correction_costs_no_grain_its_memory(int days) => WithSiloAsync(async () =>
    {
        var before = await Grain.DescribeAsync();
        leaseClock.Step(TimeSpan.FromDays(days));
        Assert.Equal(before.Memory, (await Grain.DescribeAsync()).Memory);
    });

    [Fact]
    public Task A_silo_whose_lease_has_ended_gives_no_answer_from_memory() => WithSiloAsync(async () =>
    {
        var before = await Grain.DescribeAsync();
        EndLeaseUnnoticed();
        Assert.NotEqual(before.Memory, (await Grain.DescribeAsync()).Memory);
    });

    [Fact]
    public Task A_call_that_was_running_gives_no_answer() => WithSiloAsync(async () =>
    {
        var call = Grain.WaitAsync(default);
        await World.UntilAsync(() => World.Notes[$"vm/{Key}", "waits"] > 0);
        EndLeaseUnnoticed();
        World.Notes.GateOf($"vm/{Key}").SetResult();
        await Assert.ThrowsAsync<GlobalGrainOutcomeUnknownException>(() => call);
    });

    [Fact]
    public Task A_call_that_waits_for_the_lease_keeps_its_grain_from_moving() => WithSiloAsync(async () =>
    {
        await Grain.DescribeAsync();
        var ownership = Assert.Single(Service<GlobalActivations>("vm").All);
        await World.UntilAsync(() => !ownership.IsBusy);
        var mayRenew = new TaskCompletionSource();
        faults.OnWrite = (_, write) => write is not KeepAliveOperation ? null : WriteFault.Custom(async send =>
        {
            await mayRenew.Task;
            return await send();
        });
        leaseClock.Step(TimeSpan.FromDays(1));

        var call = Grain.DescribeAsync();
        await World.UntilAsync(() => ownership.IsBusy || call.IsCompleted);
        var hasWaited = !call.IsCompleted;
        mayRenew.SetResult();
        Assert.True(hasWaited, "The grain seemed idle for as long as its call waited.");
        await call;
    });

    [Fact]
    public Task A_reader_asks_the_owner_again() => WithSiloAsync(async () =>
    {
        await World.UntilAsync(IsCachedAsync);

        // A renewal of the permit could follow a single step before the read does.
        permitClock.StepOfEachReading = TimeSpan.FromMinutes(1);
        Assert.False(await IsCachedAsync());
    });

    private async Task<bool> IsCachedAsync()
    {
        var runs = World.Notes[Key, "runs"];
        await Service<IGrainFactory>("vm").GetGrain<IPriceGrain>($"us/{Key}").QuoteAsync("EUR");
        return World.Notes[Key, "runs"] == runs;
    }

    // The lease ends just before its next renewal arrives, so the silo cannot have learned of it in another way.
    private void EndLeaseUnnoticed()
    {
        faults.OnWrite = (keyspace, write) => write is not KeepAliveOperation renewal ? null : WriteFault.Custom(async send =>
        {
            await World.Store.Client.RevokeLeaseAsync(keyspace, Encoding.UTF8.GetString(write.Key.Span), renewal.Leases[0]);
            return await send();
        });
        leaseClock.Step(TimeSpan.FromDays(1));
    }

    private async Task WithSiloAsync(Func<Task> test)
    {
        await World.StartAsync("vm", configure: silo => silo
            .Configure<MultiDcGlobalGrainOptions>(options => options.Time = permitClock)
            .Services.AddSingleton(_ => new MultiDcLocks(World.Store.CreateClient(faults), leaseClock, Random.Shared.NextDouble)));
        try
        {
            await World.SettleAsync();
            await test();
        }
        finally
        {
            await World.StopAsync("vm");
        }
    }
}
