using MultiDc.Routing.Shards;

namespace MultiDc.Client.Tests.Shards;

public sealed class WriteWindowTests
{
    [Theory]
    [InlineData(2, 256 * 1024)]
    [InlineData(15, 1024)]
    [InlineData(500, 100)]
    public void At_three_times_the_capacity_the_link_stays_busy_with_writes_that_finish_in_time(int perSecond, int bytes)
    {
        var window = new WriteWindow();
        var queue = new Queue<(double SentAt, long InProgress)>();
        var size = WriteWindow.SizeOf(bytes);
        var inTime = 0;
        for (var step = 0; step < 30 * perSecond; step++)
        {
            var now = (double)step / perSecond;
            if (queue.TryDequeue(out var write))
            {
                window.Note(TimeSpan.FromSeconds(now - write.SentAt), write.InProgress);
                inTime += now - write.SentAt <= 10 ? 1 : 0;
            }

            for (var offered = 0; offered < 3 && window.HasRoom(queue.Count * size); offered++)
            {
                queue.Enqueue((now, (queue.Count + 1) * size));
            }
        }

        Assert.InRange(inTime, 27 * perSecond, 30 * perSecond);
        Assert.InRange(queue.Count, 1, 5 * perSecond);
    }

    [Fact]
    public void The_limit_begins_with_the_first_late_write_and_ends_with_a_prompt_one()
    {
        const int Bytes = 64 * 1024;
        var window = new WriteWindow(static () => TimeSpan.FromSeconds(1));
        window.Note(TimeSpan.FromMilliseconds(500), 10 * Bytes);
        Assert.True(window.HasRoom(19 * Bytes));
        Assert.False(window.HasRoom(20 * Bytes));

        window.Note(TimeSpan.FromMilliseconds(50), Bytes);
        Assert.True(window.HasRoom(10_000 * Bytes));
    }

    [Fact]
    public void A_limit_that_was_too_generous_shrinks_before_writes_are_late()
    {
        const int Bytes = 64 * 1024;
        var window = new WriteWindow(static () => TimeSpan.FromSeconds(1));
        window.Note(TimeSpan.FromMilliseconds(400), 20 * Bytes);
        Assert.True(window.HasRoom(49 * Bytes));

        window.Note(TimeSpan.FromMilliseconds(800), 24 * Bytes);
        Assert.False(window.HasRoom(30 * Bytes));
    }

    [Fact]
    public void A_small_write_does_not_make_room_for_many_large_ones()
    {
        var large = WriteWindow.SizeOf(32 * 1024);
        var window = new WriteWindow(static () => TimeSpan.FromSeconds(1));
        window.Note(TimeSpan.FromSeconds(2), 8 * large);
        window.Note(TimeSpan.FromSeconds(1), (3 * large) + WriteWindow.SizeOf(10));

        Assert.True(window.HasRoom(3 * large));
        Assert.False(window.HasRoom(4 * large));
    }
}
