using Orleans.Storage;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.GrainStorage;

[Trait("Tier", "quick")]
public sealed class CopyTests : ProviderTests
{
    private static readonly GrainId Bob = GrainId.Create("cart", "bob");

    private readonly IServiceProvider services;
    private readonly IGrainStorage former;
    private readonly IGrainStorage copying;

    // The same keys as copying, without CopyFrom.
    private readonly IGrainStorage plain;

    public CopyTests()
    {
        services = Silo(static silo => silo
            .AddMultiDcGrainStorage("former", static o => (o.Application, o.GrainStorageSerializer) = ("former", new PlainJson()))
            .AddMultiDcGrainStorageAsDefault(static options => options.CopyFrom = "former")
            .AddMultiDcGrainStorage("plain"));
        (former, copying, plain) = (services.Storage("former"), services.Storage(), services.Storage("plain"));
    }

    [Fact]
    public async Task The_first_read_copies_the_state_and_the_former_storage_stays_as_it_is()
    {
        var old = await former.SetAsync(Ada, "tea");
        var state = await copying.ReadAsync(Ada);
        Assert.Equal(("tea", true), (state.State!.Item, state.RecordExists));
        Assert.Equal("tea", await plain.ItemAsync(Ada));

        state.State.Item = "coffee";
        await copying.WriteStateAsync("state", Ada, state);
        Assert.Equal("coffee", await copying.ItemAsync(Ada));
        Assert.Equal(old.ETag, (await former.ReadAsync(Ada)).ETag);
    }

    [Fact]
    public async Task A_state_that_neither_has_costs_no_write()
    {
        Assert.False((await copying.ReadAsync(Ada)).RecordExists);
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task The_method_counts_and_can_be_repeated()
    {
        var grains = Enumerable.Range(0, 50).Select(static number => GrainId.Create("cart", $"{number}")).ToArray();
        await Task.WhenAll(grains[..40].Select(grain => former.SetAsync(grain, $"{grain.Key}")));
        await plain.SetAsync(grains[0], "newer");

        Assert.Equal(new(Copied: 39, Skipped: 1, NotInSource: 10), await CopyAsync(grains));
        Assert.Equal(new(Copied: 0, Skipped: 40, NotInSource: 10), await CopyAsync(grains));
        Assert.Equal(("newer", "39"), (await plain.ItemAsync(grains[0]), await plain.ItemAsync(grains[39])));
    }

    [Theory]
    [InlineData("copied by a read")]
    [InlineData("copied by the method")]
    [InlineData("skipped by the method")]
    [InlineData("never read")]
    public async Task A_cleared_state_does_not_come_back(string history)
    {
        await former.SetAsync(Ada, "tea");
        switch (history)
        {
            case "copied by a read":
                await copying.ClearStateAsync("state", Ada, await copying.ReadAsync(Ada));
                break;
            case "never read":
                await copying.ClearStateAsync("state", Ada, new GrainState<Basket>());
                break;
            default:
                if (history == "skipped by the method")
                {
                    await plain.SetAsync(Ada, "newer");
                }

                await CopyAsync(Ada);
                await plain.ClearStateAsync("state", Ada, await plain.ReadAsync(Ada));
                break;
        }

        Assert.False((await copying.ReadAsync(Ada)).RecordExists);
        Assert.Equal(new(0, 1, 0), await CopyAsync(Ada));
    }

    [Theory]
    [InlineData("newer")]
    [InlineData(null)]
    public async Task A_slow_copy_does_not_undo_what_a_grain_did_meanwhile(string? item)
    {
        await former.SetAsync(Ada, "tea");
        Faults.NextWrites(WriteFault.Custom(async send =>
        {
            await (item is null ? copying.ClearStateAsync("state", Ada, await copying.ReadAsync(Ada)) : plain.SetAsync(Ada, item));
            return await send();
        }));
        Assert.Equal(item, await copying.ItemAsync(Ada));
    }

    [Fact]
    public async Task A_former_storage_that_fails_is_not_taken_for_empty()
    {
        await former.SetAsync(Ada, "tea");
        Faults.OnRead = static (_, key) => key.Span.StartsWith("former/"u8) ? RejectionReason.Unavailable : null;
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => copying.ReadAsync(Ada));
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => CopyAsync(Ada));
        Faults.OnRead = null;
        Assert.Equal("tea", await copying.ItemAsync(Ada));
    }

    [Fact]
    public async Task A_copy_without_an_answer_is_finished_by_the_next()
    {
        await former.SetAsync(Ada, "tea");
        await former.SetAsync(Bob, "milk");
        Faults.NextWrites(WriteFault.AnswerLost);
        await Assert.ThrowsAsync<MultiDcOutcomeUnknownException>(() => CopyAsync(Ada));
        Assert.Equal(new(1, 1, 0), await CopyAsync(Ada, Bob));
    }

    [Theory]
    [InlineData("sql", "plain", "No other grain storage is named 'sql'")]
    [InlineData("plain", "plain", "No other grain storage is named 'plain'")]
    [InlineData("former", "default", "The default one is 'Default'")]
    public async Task Wrong_names_are_refused(string from, string to, string message) => Assert.Contains(
        message,
        (await Assert.ThrowsAsync<ArgumentException>(
            () => services.CopyGrainStateToMultiDcAsync<Basket>(from, to, "state", [Ada]))).Message);

    private Task<GrainStateCopyResult> CopyAsync(params GrainId[] grains) =>
        services.CopyGrainStateToMultiDcAsync<Basket>("former", "plain", "state", grains);
}
