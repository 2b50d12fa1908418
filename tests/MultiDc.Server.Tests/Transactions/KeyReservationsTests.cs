using Microsoft.Extensions.Time.Testing;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;

namespace MultiDc.Server.Tests.Transactions;

/// <summary>Who gives way to whom. A batch with a lower number is older.</summary>
public sealed class KeyReservationsTests
{
    private readonly FakeTimeProvider time = new();
    private readonly KeyReservations reservations;

    public KeyReservationsTests() => reservations = new(time);

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(false, true, true)]
    [InlineData(true, false, true)]
    [InlineData(true, true, true)]
    public void Only_a_younger_batch_gives_way_and_only_if_one_of_the_two_writes(bool reservesToWrite, bool writes, bool givesWay)
    {
        reservations.Reserve([Use(1, reservesToWrite)], 20);
        Assert.Equal(givesWay, reservations.IsInTheWayOf([Use(2), Use(1, writes)], 30));
        Assert.False(reservations.IsInTheWayOf([Use(2)], 30));
        Assert.False(reservations.IsInTheWayOf([Use(1, writes)], 20));
        Assert.False(reservations.IsInTheWayOf([Use(1, writes)], 10));
    }

    [Fact]
    public void The_oldest_has_a_key_and_only_its_own_end_frees_it()
    {
        reservations.Reserve([Use(1)], 20, new(0, 1, 2));
        reservations.Reserve([Use(1), Use(2)], 10, new(0, 1, 1));
        reservations.Reserve([Use(1), Use(3)], 30, new(0, 1, 3));
        reservations.End(20);
        reservations.End(new AttemptId(0, 1, 3));
        Assert.Equal([1, 2], Reserved(3));
        Assert.True(reservations.IsInTheWayOf([Use(1)], 15));
        reservations.End(10);
        Assert.Empty(Reserved(3));
    }

    [Fact]
    public void A_key_is_free_again_unless_the_next_attempt_comes()
    {
        reservations.Reserve([Use(1), Use(2)], 10);
        time.Advance(KeyReservations.Length / 2);
        reservations.Reserve([Use(2)], 10);
        time.Advance(KeyReservations.Length / 2);
        Assert.Equal([2], Reserved(2));
        reservations.Reserve([Use(1)], 20);
        Assert.Equal([1, 2], Reserved(2));
    }

    [Fact]
    public void Keys_past_the_limit_are_not_reserved()
    {
        reservations.Reserve([.. Enumerable.Range(1, KeyReservations.MaxKeys + 1).Select(static key => Use(key))], 10);
        Assert.Equal(KeyReservations.MaxKeys, Reserved(KeyReservations.MaxKeys + 1).Length);
    }

    private static KeyUse Use(int key, bool isWrite = true) => new(BitConverter.GetBytes(key), isWrite);

    private int[] Reserved(int last) => [.. Enumerable.Range(1, last).Where(key => reservations.IsInTheWayOf([Use(key)], long.MaxValue))];
}
