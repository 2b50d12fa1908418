using MultiDc.Server.Ring;

namespace MultiDc.Server.Tests.Ring;

public sealed class PolledRecordTests
{
    private static readonly byte[] Key = "ring"u8.ToArray();

    private readonly PolledRecord record;
    private ulong revision = 1;
    private byte value = 1;
    private bool isDown;
    private int sentValues;

    public PolledRecordTests() => record = new(Key, (key, _) => Task.FromResult(Serve(key)));

    [Fact]
    public async Task The_value_is_sent_again_only_when_the_shard_has_changed()
    {
        Assert.Equal([1, 1, 1], await PollAsync(3));
        Assert.Equal(1, sentValues);

        revision++;
        value = 2;
        Assert.Equal([2, 2], await PollAsync(2));
        Assert.Equal(2, sentValues);
    }

    [Fact]
    public async Task A_poll_fails_while_the_shard_is_unavailable_and_the_next_one_reads_the_value()
    {
        await PollAsync(1);
        isDown = true;
        Assert.IsType<ReadRejected>(await record.ReadAsync(CancellationToken.None));

        isDown = false;
        value = 2;
        Assert.Equal([2], await PollAsync(1));
    }

    [Fact]
    public async Task Another_value_at_the_same_revision_is_found_in_the_end()
    {
        await PollAsync(1);
        value = 2;

        Assert.Equal(2, (await PollAsync(PolledRecord.MaxReuses + 1))[^1]);
    }

    private async Task<List<int>> PollAsync(int count)
    {
        var values = new List<int>();
        while (values.Count < count)
        {
            values.Add(Assert.IsType<ReadServed>(await record.ReadAsync(CancellationToken.None)).Entry!.Value.Span[0]);
        }

        return values;
    }

    private ReadResult Serve(byte[] key)
    {
        if (isDown)
        {
            return new ReadRejected(RejectionReason.Unavailable, "down");
        }

        if (key != Key)
        {
            return new ReadServed(null, new(revision));
        }

        sentValues++;
        return new ReadServed(new(key, new[] { value }, new(1), new(revision), 1), new(revision));
    }
}
