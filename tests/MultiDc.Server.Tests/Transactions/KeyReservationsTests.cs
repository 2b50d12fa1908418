using Microsoft.Extensions.Time.Testing;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;

namespace MultiDc.Server.Tests.Transactions;

/// <summary>Who gives way to whom. A batch with a lower number is older.</summary>
public sealed class KeyReservationsTests
{
    private static readonly TimeSpan Length = TimeSpan.FromSeconds(1);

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
        reservations.Reserve([Use(1, reservesToWrite)], 20, Length);
        Assert.Equal(givesWay, reservations.IsInTheWayOf([Use(2), Use(1, writes)], 30));
        Assert.False(reservations.IsInTheWayOf([Use(2)], 30));
        Assert.False(reservations.IsInTheWayOf([Use(1, writes)], 20));
        Assert.False(reservations.IsInTheWayOf([Use(1, writes)], 10));
    }

    [Fact]
    public void The_oldest_has_a_key_and_only_its_own_end_frees_it()
    {
        reservations.Reserve([Use(1)], 20, Length, new(0, 1, 2));
        reservations.Reserve([Use(1), Use(2)], 10, Length, new(0, 1, 1));
        reservations.Reserve([Use(1), Use(3)], 30, Length, new(0, 1, 3));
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
        reservations.Reserve([Use(1), Use(2)], 10, Length);
        time.Advance(Length / 2);
        reservations.Reserve([Use(2)], 10, Length);
        time.Advance(Length / 2);
        Assert.Equal([2], Reserved(2));
        reservations.Reserve([Use(1)], 20, Length);
        Assert.Equal([1, 2], Reserved(2));
    }

    [Fact]
    public void The_number_of_keys_and_the_time_are_limited()
    {
        reservations.Reserve([.. Enumerable.Range(1, KeyReservations.MaxKeys + 1).Select(static key => Use(key))], 10, TimeSpan.MaxValue);
        Assert.Equal(KeyReservations.MaxKeys, Reserved(KeyReservations.MaxKeys + 1).Length);
        time.Advance(KeyReservations.Longest);
        Assert.Empty(Reserved(KeyReservations.MaxKeys));
    }

    private static KeyUse Use(int key, bool isWrite = true) => new(BitConverter.GetBytes(key), isWrite);

    private int[] Reserved(int last) => [.. Enumerable.Range(1, last).Where(key => reservations.IsInTheWayOf([Use(key)], long.MaxValue))];
}
