using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>The grain lives in us. A permit can lapse on a busy machine, so the tests wait for a hit instead of expecting one.</summary>
[Trait("Tier", "cluster"), Collection(nameof(World))]
public sealed class CachedReadTests(World world) : WorldTests(world)
{
    [Theory]
    [InlineData("asia")]
    [InlineData("client")]
    public async Task A_repeated_read_does_not_reach_the_grain_until_a_write(string reader)
    {
        await Price("us").SetAsync(1);
        await UntilCachedAsync(reader);

        await Price("eu2").SetAsync(2);

        Assert.Equal("2", await PriceInAsync(reader));
    }

    [Fact]
    public async Task A_generic_overload_whose_attributes_cannot_be_read_counts_as_a_write()
    {
        await UntilCachedAsync("asia");

        await Price("asia").SetBoxedAsync("ff", 16);

        Assert.Equal("255", await PriceInAsync("asia"));
    }

    [Fact]
    public async Task Each_argument_and_each_request_context_has_its_own_result()
    {
        RequestContext.Set("user", "ann");
        await UntilCachedAsync("asia");

        Assert.Equal(["0", "USD", "ann"], await Price("asia").QuoteAsync("USD"));
        RequestContext.Set("user", "bob");
        Assert.Equal(["0", "EUR", "bob"], await Price("asia").QuoteAsync("EUR"));
    }

    [Fact]
    public async Task A_caller_that_changes_its_result_does_not_change_the_cache()
    {
        await UntilCachedAsync("asia");

        (await Price("asia").QuoteAsync("EUR")).Clear();

        Assert.Equal("0", await PriceInAsync("asia"));
    }

    [Fact]
    public async Task An_exception_is_not_cached()
    {
        for (var call = 0; call < 4; call++)
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => Price("asia").FailAsync().AsTask());
        }

        Assert.Equal(4, World.Notes[Key, "runs"]);
    }

    [Fact]
    public async Task A_result_that_comes_from_another_grain_is_not_cached()
    {
        for (var sum = 1; sum <= 4; sum++)
        {
            await Tally("us").AddAsync();

            Assert.Equal(sum, await Price("asia").AskOtherAsync(Tally("asia")));
        }
    }

    [Fact]
    public async Task A_timer_revokes_the_results()
    {
        await Price("us").SetByTimerAsync(7);
        await UntilCachedAsync("asia");

        World.Notes.GateOf(Key).SetResult();
        await UntilNotedAsync("ticked");

        Assert.Equal("7", await PriceInAsync("asia"));
    }

    [Fact]
    public async Task A_deactivation_revokes_the_results_before_it_releases_the_claim()
    {
        await Price("us").SetAsync(1);
        await UntilCachedAsync("asia");
        var activation = Service<GlobalActivations>("us").Find(Price("us").GetGrainId())!;

        activation.Deactivate("The test ends it.");
        await World.UntilAsync(async () => await World.Orders.LocateAsync(activation.Grain, default) is null);

        Assert.Equal("0", await PriceInAsync("asia"));
    }

    [Theory, InlineData(true), InlineData(false), Trait("Orleans", "internals")]
    public async Task No_cache_answers_once_OnDeactivateAsync_has_begun(bool isOwnDecision)
    {
        await Price("us").CloseWhenDeactivatedAsync();
        await UntilCachedAsync("asia");

        if (isOwnDecision)
        {
            await Price("us").SleepAsync();
        }
        else
        {
            Service<GlobalActivations>("us").Find(Price("us").GetGrainId())!.Deactivate("The test ends it.");
        }

        await UntilNotedAsync("closed");
        var runs = World.Notes[Key, "runs"];
        var read = PriceInAsync("asia");
        World.Notes.GateOf(Key).SetResult();
        await read;

        Assert.Equal(runs + 1, World.Notes[Key, "runs"]);
    }

    [Fact]
    public async Task Hits_keep_their_grain_active()
    {
        await World.StartAsync("far", configure: static silo => silo.Configure<GrainCollectionOptions>(static options =>
        {
            options.CollectionQuantum = TimeSpan.FromMilliseconds(200);

            // A busy machine must not pause the reads for this long.
            options.CollectionAge = TimeSpan.FromSeconds(12);
        }));
        try
        {
            await World.SettleAsync();
            var read = Service<IGrainFactory>("asia").GetGrain<IPriceGrain>($"far/{Key}");
            var idle = Service<IGrainFactory>("asia").GetGrain<IPriceGrain>($"far/{Key}-idle");
            await read.SetAsync(7);
            await World.UntilAsync(async () =>
            {
                var runs = World.Notes[Key, "runs"];
                await read.QuoteAsync("EUR");
                return World.Notes[Key, "runs"] == runs;
            });

            // Two idle activations in a row are collected meanwhile.
            for (var round = 0; round < 2; round++)
            {
                await idle.SetAsync(7);
                await World.UntilAsync(async () =>
                {
                    Assert.Equal("7", (await read.QuoteAsync("EUR"))[0]);
                    return Service<GlobalActivations>("far").Find(idle.GetGrainId()) is null;
                });
            }
        }
        finally
        {
            await World.StopAsync("far");
        }
    }

    [Fact]
    public async Task A_write_does_not_wait_for_a_reader_that_has_stopped()
    {
        await World.StartAsync("far");
        try
        {
            await World.SettleAsync();
            await UntilCachedAsync("far");
        }
        finally
        {
            await World.StopAsync("far");
        }

        await Price("us").SetAsync(2);

        Assert.DoesNotContain(World["us"].Log.Records, line => line.Id.Id == 6369 && line.Message.Contains(Key));
    }

    [Fact]
    public async Task A_write_outlasts_the_permit_of_a_reader_that_cannot_be_reached()
    {
        // The owner may refuse this reader for a while afterwards, so it is a silo of its own.
        await World.StartAsync("far");
        try
        {
            await World.SettleAsync();
            await UntilCachedAsync("far");

            World.Unreachable = "far";
            await Price("us").SetAsync(2);

            Assert.Equal("2", await PriceInAsync("far"));
        }
        finally
        {
            World.Unreachable = null;
            await World.StopAsync("far");
        }
    }

    [Fact]
    public async Task The_checking_mode_names_a_method_that_breaks_the_rules_and_accepts_one_that_keeps_them()
    {
        var options = Service<IOptions<MultiDcGlobalGrainOptions>>("asia").Value;
        await UntilCachedAsync("asia");
        options.CheckCachedReads = true;
        try
        {
            Exception? found = null;
            await World.UntilAsync(async () =>
            {
                Assert.Equal("0", await PriceInAsync("asia"));
                found = await Record.ExceptionAsync(Price("asia").NewIdAsync);
                return found is not null;
            });

            Assert.Contains("IPriceGrain.NewIdAsync", Assert.IsType<InvalidOperationException>(found).Message);
        }
        finally
        {
            options.CheckCachedReads = false;
        }
    }

    private IPriceGrain Price(string caller) => Service<IGrainFactory>(caller).GetGrain<IPriceGrain>($"us/{Key}");

    private async Task<string> PriceInAsync(string reader) => (await Price(reader).QuoteAsync("EUR"))[0];

    private Task UntilCachedAsync(string reader) => World.UntilAsync(async () =>
    {
        var runs = World.Notes[Key, "runs"];
        await PriceInAsync(reader);
        return World.Notes[Key, "runs"] == runs;
    });
}
