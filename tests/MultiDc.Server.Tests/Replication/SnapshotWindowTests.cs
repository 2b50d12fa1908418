using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Replication;

public sealed class SnapshotWindowTests
{
    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(25);
    private readonly SnapshotWindow window = new(100, 16, TimeSpan.FromMilliseconds(100));

    [Fact]
    public void One_chunk_travels_at_first_then_twice_as_many_each_round_trip_up_to_the_bound()
    {
        Assert.Equal([1, 1, 2, 4, 8, 16, 16], Enumerable.Range(0, 7).Select(_ => SendAndTake(RoundTrip)));
    }

    [Fact]
    public void It_shrinks_to_a_few_chunks_while_answers_take_longer_because_chunks_wait_for_each_other()
    {
        Grow();
        Assert.Equal([16, 8, 4, 4, 4], Enumerable.Range(0, 5).Select(_ => SendAndTake(RoundTrip + TimeSpan.FromMilliseconds(101))));
    }

    [Fact]
    public void Losses_halve_it_down_to_one_chunk()
    {
        Grow();
        window.Lost();
        Assert.Equal(8, SendAndTake(RoundTrip));
        Assert.All(Enumerable.Range(0, 20), _ => window.Lost());
        Assert.Equal(1, SendAndTake(RoundTrip));
    }

    private void Grow() => Assert.All(Enumerable.Range(0, 7), _ => Assert.InRange(SendAndTake(RoundTrip), 1, 16));

    // Chunks of 100 bytes, as many as may travel at once.
    private int SendAndTake(TimeSpan after)
    {
        var sent = 0;
        while (window.HasRoom(100 * sent))
        {
            sent++;
        }

        for (var i = 0; i < sent; i++)
        {
            window.Taken(after);
        }

        return sent;
    }
}
