namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>What a producer is told when the stream's write fails. Nobody subscribes first, so each fault hits a publication.</summary>
[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class OutcomeTests(World world)
{
    private static readonly WriteFault PermanentRejection = WriteFault.Reject(RejectionReason.InvalidArgument);

    private readonly TestStream stream = new(world);

    [Fact]
    public async Task A_rejected_event_is_reported_as_not_stored()
    {
        stream.OnNextCommit(PermanentRejection);

        var refusal = await Assert.ThrowsAsync<StreamRejectedException>(() => stream.In("client").OnNextAsync("rejected"));

        Assert.Equal(StreamRejectionReason.Unavailable, refusal.Reason);
        Assert.StartsWith($"Nothing was stored in stream 'events:plain:{stream.Key}'", refusal.Message);
        await ExpectStoredAsync();
    }

    [Fact]
    public async Task A_rejected_retry_does_not_settle_an_unknown_write()
    {
        stream.OnNextCommit(WriteFault.Custom(_ =>
        {
            stream.OnNextCommit(PermanentRejection);
            return Task.FromResult<WriteResult>(new Unknown("no answer"));
        }));

        await Assert.ThrowsAsync<StreamOutcomeUnknownException>(() => stream.In("client").OnNextAsync("unknown"));
    }

    [Theory]
    [InlineData("answer lost")]
    [InlineData("request lost")]
    [InlineData("late")]
    [InlineData("overloaded")]
    public async Task A_retry_stores_the_event_once(string fault)
    {
        stream.OnNextCommit(fault switch
        {
            "answer lost" => WriteFault.AnswerLost,
            "request lost" => WriteFault.RequestLost,
            "late" => WriteFault.Late,
            _ => WriteFault.Reject(RejectionReason.Overloaded),
        });

        await stream.In("eu").OnNextAsync("once");

        await ExpectStoredAsync("once");
    }

    private async Task ExpectStoredAsync(params string[] items)
    {
        await stream.In("us").OnNextAsync("end");
        await world.ExpectAsync(await stream.ListenAsync("us", MultiDcStreams.Beginning), [.. items, "end"]);
    }
}
