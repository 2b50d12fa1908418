using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansStreams.Tests.Clusters;

/// <summary>However a grain fails, the streams must get as many credits as its state has debits.</summary>
[Collection(nameof(World)), Trait("Tier", "cluster")]
public sealed class FailedCallTests(World world)
{
    private const int TooManyStreams = 65;

    private readonly TestStream stream = new(world);
    private readonly List<TestStream> payees = [];
    private IPayer payer = world.Grain<IGlobalPayer>("eu", World.NewKey("us"));

    [Theory]
    [InlineData("method")]
    [InlineData("cluster grain")]
    [InlineData("one-way")]
    [InlineData("timer")]
    [InlineData("enumerator")]
    [InlineData("filter")]
    public async Task Code_that_throws_stores_neither_its_events_nor_half_of_its_change(string entry)
    {
        if (entry is "cluster grain" or "enumerator")
        {
            payer = world.Grain<IClusterPayer>("eu", stream.Key);
        }

        var target = stream.In("eu");
        await (entry switch
        {
            "one-way" => payer.FailOneWayAsync(target),
            "timer" => payer.FailInTimerAsync(target),
            "filter" => payer.FailBehindFilterAsync(target),
            "enumerator" => Assert.ThrowsAsync<InvalidOperationException>(
                () => payer.FailInEnumeratorAsync(target).ToArrayAsync().AsTask()),
            _ => Assert.ThrowsAsync<InvalidOperationException>(() => payer.FailAsync(target)),
        });
        await world.ExpectAsync(payer.GetPrimaryKeyString(), "failing");

        await ExpectPaidAsync(0);
        Assert.Contains(world.Log.Of(6711), line => line.Contains($"{payer.GetGrainId()} is deactivated"));
    }

    [Fact]
    public async Task The_events_before_a_refused_one_are_not_published()
    {
        await Assert.ThrowsAsync<StreamRejectedException>(() => payer.PayAsync(Payees(TooManyStreams)));

        await ExpectPaidAsync(0);
    }

    [Fact]
    public async Task Catching_the_refusal_does_not_publish_them_either()
    {
        await payer.PayAndCatchRefusalAsync(Payees(TooManyStreams));

        await ExpectPaidAsync(0);
    }

    [Fact]
    public async Task A_method_can_write_after_a_refusal_and_continue()
    {
        await payer.PayInPartsAsync(Payees(TooManyStreams));

        await ExpectPaidAsync(TooManyStreams);
    }

    [Fact]
    public async Task A_failure_without_events_keeps_those_of_a_concurrent_call_that_succeeded()
    {
        var failing = payer.FailAfterPaymentAsync();
        await world.ExpectAsync(payer.GetPrimaryKeyString(), "waiting");
        await payer.PayAsync([stream.In("eu")]);
        await Assert.ThrowsAsync<InvalidOperationException>(() => failing);

        await ExpectPaidAsync(1);
    }

    [Fact]
    public async Task A_write_with_events_that_is_refused_changes_nothing_and_keeps_earlier_events()
    {
        await payer.PayAsync([stream.In("eu")]);

        await Assert.ThrowsAsync<StreamRejectedException>(() => payer.PayWithWriteAsync([stream.In("eu"), .. Payees(TooManyStreams)]));
        await Assert.ThrowsAsync<ArgumentException>(() => payer.PayWithAsyncChangeAsync(stream.In("eu")));
        await payer.PayWithWriteAsync(Payees(2));

        await ExpectPaidAsync(3);
    }

    [Fact]
    public async Task A_write_with_events_whose_change_throws_stores_nothing()
    {
        await Assert.ThrowsAsync<InvalidOperationException>(() => payer.PayWithWriteAsync([stream.In("eu")], changeThrows: true));

        await ExpectPaidAsync(0);
    }

    private IAsyncStream<string>[] Payees(int count)
    {
        TestStream[] added = [.. Enumerable.Range(0, count).Select(_ => new TestStream(world))];
        payees.AddRange(added);
        return Array.ConvertAll(added, static payee => payee.In("eu"));
    }

    private async Task ExpectPaidAsync(int count)
    {
        var debited = await payer.WriteAsync();
        var credited = 0L;
        foreach (var payee in payees.Append(stream))
        {
            var outbox = TestStream.Keys.Outbox(payee.Name, ApplicationKeys.TagOf(payer.GetGrainId()));
            await world.UntilAsync(async () => !await world.Keyspace.ScanAsync(outbox).AnyAsync());
            credited += (await payee.LoadAsync()).Head.Events;
        }

        Assert.Equal((count, count), (debited, (int)credited));
    }
}
