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

    [Fact]
    public async Task With_MergeJournals_a_conditional_event_learns_of_the_conflict_itself()
    {
        Assert.True(await Diary("eu", "Merging").TryAddAsync());
        Assert.True(await Diary("us", "Merging").TryAddAsync());
        Assert.False(await Diary("eu", "Merging").TryAddAsync());
        Assert.True(await Diary("eu", "Merging").TryAddAsync());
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

    [Fact]
    public async Task A_write_without_an_answer_reaches_the_caller_as_unknown()
    {
        clusters.OnWrite("eu", key, static _ => WriteFault.AnswerLost);
        var exception = await Assert.ThrowsAsync<InconsistentStateException>(() => Diary("eu").AddAsync());
        Assert.IsType<MultiDcOutcomeUnknownException>(exception.InnerException);
        Assert.Equal(1, await Diary("eu").CountAsync());
    }

    [Fact]
    public async Task A_log_grows_past_one_value_and_past_the_limit_caller_and_log_are_told()
    {
        await Diary("us").AddAsync(600_000);
        await Diary("us").AddAsync(600_000);
        var exception = await Assert.ThrowsAsync<MultiDcRejectedException>(() => Diary("us").AddAsync(16_000_000));
        string[] texts = [exception.Message, Assert.Single(clusters["us"].Log.Of(6330), line => line.Contains(key))];
        Assert.All(texts, text => Assert.Matches($@"logdiary/{key}.* 172\d{{5}} bytes; at most 16777216", text));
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
