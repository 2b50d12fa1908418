using Orleans.Storage;

namespace MultiDc.OrleansProviders.Tests.SharedState;

[Trait("Tier", "cluster"), Collection(nameof(Clusters))]
public sealed class JournalTests(Clusters clusters)
{
    private readonly string key = $"{Guid.NewGuid():N}";

    [Theory]
    [InlineData("Log", "us")]
    [InlineData("Log", "twin")]
    [InlineData("Snapshot", "us")]
    [InlineData("Snapshot", "twin")]
    public async Task Two_clusters_that_add_in_turn_keep_each_acknowledged_item(string kind, string other)
    {
        for (var i = 0; i < 6; i++)
        {
            var diary = Diary(i % 2 == 0 ? "eu" : other, kind);
            if (await Record.ExceptionAsync(() => diary.AddAsync()) is { } conflict)
            {
                Assert.IsType<InconsistentStateException>(conflict);
                await diary.AddAsync();
            }
        }

        Assert.Equal(6, await Diary("eu", kind).CountAsync());
    }

    [Theory]
    [InlineData("Log")]
    [InlineData("Snapshot")]
    [InlineData("Merging")]
    public async Task A_conditional_event_learns_of_a_conflict_itself(string kind)
    {
        Assert.True(await Diary("eu", kind).TryAddAsync());
        Assert.True(await Diary("us", kind).TryAddAsync());
        Assert.False(await Diary("eu", kind).TryAddAsync());
        Assert.True(await Diary("eu", kind).TryAddAsync());
    }

    [Theory]
    [InlineData("Log")]
    [InlineData("Merging")]
    public async Task A_write_of_another_cluster_with_this_ClusterId_confirms_no_event(string kind)
    {
        Assert.True(await Diary("eu", kind).TryAddAsync());
        Assert.True(await Diary("twin", kind).TryAddAsync());
        await Assert.ThrowsAsync<InconsistentStateException>(Diary("eu", kind).TryAddAsync);
    }

    [Fact]
    public async Task With_MergeJournals_an_event_is_repeated_with_its_outdated_id()
    {
        await Diary("eu", "Merging").AddAsync();
        await Diary("us", "Merging").AddAsync();
        await Diary("eu", "Merging").AddAsync();
        Assert.Equal(2, await Diary("us", "Merging").CountAsync());
    }

    [Fact]
    public async Task A_clock_step_does_not_hide_a_conflict()
    {
        await Diary("eu").AddAsync();
        await Diary("us").AddAsync();
        await Assert.ThrowsAsync<InconsistentStateException>(() => Diary("eu").AddAfterClockStepAsync());
    }

    [Fact]
    public async Task A_conflict_drops_no_event_whose_call_has_returned()
    {
        await Diary("eu").AddAsync();
        await Diary("us").AddAsync();
        await Diary("eu").AddUnconfirmedAsync(7);
        Assert.Equal(3, await Diary("eu").CountAsync());
    }

    [Fact]
    public async Task An_event_waits_for_MultiDc_unless_another_cluster_has_written_meanwhile()
    {
        clusters.OnWrite("eu", key, static number => number < 2 ? WriteFault.Reject(RejectionReason.Unavailable) : null);
        await Diary("eu").AddAsync();
        var other = Diary("us");
        clusters.OnWrite("eu", key, number => number > 0 ? null : WriteFault.Custom(async _ =>
        {
            await Task.Run(() => other.AddAsync());
            return new Rejected(RejectionReason.Unavailable, "cut");
        }));
        await Assert.ThrowsAsync<InconsistentStateException>(() => Diary("eu").AddAsync());
        Assert.Equal(2, await Diary("eu").CountAsync());
    }

    [Theory]
    [InlineData("Log", true)]
    [InlineData("Snapshot", true)]
    [InlineData("Snapshot", false)]
    public async Task A_write_without_an_answer_is_settled(string kind, bool hasHappened)
    {
        clusters.OnWrite("eu", key, number => number > 0 ? null : hasHappened ? WriteFault.AnswerLost : WriteFault.RequestLost);
        await Diary("eu", kind).AddAsync();
        await Diary("eu", kind).AddAsync();
        Assert.Equal(2, await Diary("us", kind).CountAsync());
    }

    [Fact]
    public async Task A_write_without_an_answer_stays_unknown_if_another_cluster_has_written_too()
    {
        var other = Diary("us");
        clusters.OnWrite("eu", key, _ => WriteFault.Custom(async send =>
        {
            await send();
            await Task.Run(() => other.AddAsync());
            return new Unknown("cut");
        }));
        var exception = await Assert.ThrowsAsync<InconsistentStateException>(() => Diary("eu").AddAsync());
        Assert.IsType<MultiDcOutcomeUnknownException>(exception.InnerException);
        Assert.Equal(2, await Diary("eu").CountAsync());
    }

    [Fact]
    public async Task A_log_grows_past_one_value_and_past_the_limit_caller_and_log_are_told()
    {
        await Diary("us").AddAsync(600_000);
        await Diary("us").AddAsync(600_000);
        var exception = await Assert.ThrowsAsync<MultiDcRejectedException>(() => Diary("us").AddAsync(16_000_000));
        string[] texts = [exception.Message, Assert.Single(clusters["us"].Log.Of(6330), line => line.Contains(key))];
        Assert.All(texts, text => Assert.Matches($@"logdiary/{key}.* at least \d+ bytes; at most 16777216", text));
        Assert.Equal(2, await Diary("us").CountAsync());
    }

    [Fact]
    public async Task A_log_that_cannot_be_read_fails_the_call()
    {
        await clusters.Keyspace.PutAsync($"bank/state/{{logdiary/{key}}}/{typeof(LogDiaryGrain).FullName}", "9:");
        Assert.Contains("cannot be read", (await Record.ExceptionAsync(Diary("us").CountAsync))?.Message);
    }

    private IDiaryGrain Diary(string silo, string kind = "Log") =>
        clusters[silo].Grains.GetGrain<IDiaryGrain>(key, $"{typeof(DiaryGrain).Namespace}.{kind}DiaryGrain");
}
