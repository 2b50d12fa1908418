using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;
using static MultiDc.Server.Tests.Replication.Writes;

namespace MultiDc.Server.Tests.StateMachine;

/// <summary>Keys with a time to live, by the clock that the log carries.</summary>
public sealed class KeyExpiryTests
{
    private static readonly SessionId Session = new(1);
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private readonly Machine machine = new();
    private ulong sequence;

    public KeyExpiryTests() => machine.Apply(OpenSessionCommand.Instance);

    [Fact]
    public void Commands_and_rows_are_written_as_ever_and_read()
    {
        const string WriteHex = "0212" + "E803000000000000" + "020B" + "0100000000000000" + "0100000000000000" + "FFFFFFFF" + "010000006B"
            + "60EA000000000020" + "0100000076";
        var write = At(1000, Expiring("k", Minute));
        (KeyValueCommand, string)[] commands = [(write, WriteHex), (new ExpireKeysCommand(1000), "0213E803000000000000")];
        foreach (var (command, hex) in commands)
        {
            Assert.Equal(hex, Convert.ToHexString(KeyValueCommandCodec.Encode(command).Span));
            var read = KeyValueCommandCodec.Decode(Convert.FromHexString(hex));
            Assert.Equal(hex, Convert.ToHexString(KeyValueCommandCodec.Encode(read).Span));
            foreach (var wrong in Enumerable.Range(0, hex.Length / 2).Select(bytes => hex[..(2 * bytes)]).Append(hex + "00"))
            {
                Assert.Throws<FormatException>(() => KeyValueCommandCodec.Decode(Convert.FromHexString(wrong)));
            }
        }

        Assert.Throws<FormatException>(() => KeyValueCommandCodec.Decode(Convert.FromHexString(WriteHex[..20] + WriteHex)));
        Assert.Equal(0x3000_0000_0000_EA60UL, KeyExpiry.OfLength(Minute, onlyIfAbsent: true).Value);

        // 61,000 ms, rounded up to a multiple of 512.
        machine.Apply(write);
        Assert.Equal(["41400000000000F0006B=01", "42=01E803000000000000"], machine.Rows()[^2..]);
        Assert.All(RowsOf(default, null), static row => Assert.Null(new KeyValueContentCheck().ProblemOf(new("kv/0@a"), new(2), row)));
        Assert.Equal([new(KeyExpiry.OfDeadline(61_440).Value, 60_440)], StateRows.ReadTimesLeft(RowsOf));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1200)]
    [InlineData(366 * 86_400)]
    public void A_key_ends_after_its_time_and_at_most_a_hundredth_later(int seconds)
    {
        var (start, length) = (12_345UL, (ulong)seconds * 1000);
        machine.Apply(At(start, Expiring("k", TimeSpan.FromSeconds(seconds))));
        machine.Reload();
        machine.Apply(new ExpireKeysCommand(start + length));
        Assert.NotNull(Entry("k"));
        machine.Apply(new ExpireKeysCommand(start + length + Math.Min(length / 100, 70 * 60_000)));
        Assert.Null(Assert.Single(machine.Changes).Value);
        Assert.Null(Entry("k"));
    }

    [Fact]
    public void Without_the_clock_a_write_is_rejected_as_by_release_0_2_0()
    {
        foreach (var lease in (LeaseId[])[KeyExpiry.OfLength(Minute), KeyExpiry.OfLength(Minute, true), KeyExpiry.OfDeadline(5000)])
        {
            AssertNoLease(At(null, Expiring("k", Minute) with { Lease = lease }));
        }

        Assert.Single(machine.Rows());

        // With the clock: times that no client of ours sends.
        AssertNoLease(At(9000, Expiring("k", TimeSpan.FromDays(367))));
        AssertNoLease(At(9000, Expiring("k", Minute) with { Lease = KeyExpiry.OfDeadline(9000) }));
        AssertNoLease(At(9000, Expiring("k", Minute) with { Lease = KeyExpiry.OfDeadline(1UL << 50) }));
        AssertNoLease(At(null, Expiring("k", Minute)));

        void AssertNoLease(WriteCommand write) =>
            Assert.Equal(RejectionReason.LeaseNotFound, Assert.IsType<Rejected>(machine.Apply(write).Result).Reason);
    }

    [Fact]
    public void A_put_replaces_the_time_and_a_counter_keeps_its_first()
    {
        machine.Apply(At(0, Expiring("slides", Minute)), At(0, Expiring("stays", Minute)), At(0, Count()));
        machine.Apply(At(30_000, Expiring("slides", Minute)), At(30_000, Count()));
        machine.Apply(At(null, Expiring("stays", Minute) with { Lease = default }));
        Assert.Equal("2", Text(Entry("n")!.Value));
        machine.Apply(new ExpireKeysCommand(61_000));
        Assert.Equal(["n"], machine.Changes.Select(static change => Text(change.Key)));
        machine.Apply(new ExpireKeysCommand(1_000_000));
        Assert.Equal(["slides"], machine.Changes.Select(static change => Text(change.Key)));
        Assert.NotNull(Entry("stays"));
    }

    [Fact]
    public void More_keys_than_a_shard_has_leases_end_in_entries_of_a_bounded_size()
    {
        const int Keys = LeaseLimits.MaxLeasesOfShard + 1;
        machine.Apply(Enumerable.Range(0, Keys).Select(i => At((ulong)i * 1000, Expiring($"{i}", TimeSpan.FromDays(30)))).ToArray());
        Assert.Empty(machine.TakeLeaseChanges());
        for (var left = Keys; left > 0; left -= KeyValueStateMachine.MaxExpiredKeysOfEntry)
        {
            machine.Apply(new ExpireKeysCommand(40 * 86_400_000UL));
            Assert.Equal(Math.Min(left, KeyValueStateMachine.MaxExpiredKeysOfEntry), machine.Changes.Count);
        }

        // The session and the clock.
        Assert.Equal(2, machine.Rows().Length);
    }

    [Theory]
    [InlineData(1)]
    public void Replicas_agree_however_they_group_the_entries_and_whenever_they_restart(int seed)
    {
        var (random, clock) = (new Random(seed), 0UL);
        var other = new Machine();
        other.Apply(OpenSessionCommand.Instance);
        for (var round = 0; round < 6; round++)
        {
            KeyValueCommand[] commands = [.. Enumerable.Range(0, 150).Select(_ => Draw())];
            machine.Apply(commands);
            foreach (var command in commands)
            {
                other.Apply(command);
                if (random.Next(50) == 0)
                {
                    other.Reload();
                }
            }

            Assert.Equal(machine.Rows(), other.Rows());
        }

        KeyValueCommand Draw() => random.Next(40) switch
        {
            0 => new ExpireKeysCommand(clock += (ulong)random.Next(60_000)),
            1 => At(clock, Count()),
            _ => At(clock, BatchOperation.Of(null, Enumerable.Range(0, 60).Select(_ => Step($"{random.Next(4000)}")))),
        };

        WriteOperation Step(string key) =>
            random.Next(8) == 0 ? new DeleteOperation(Bytes(key)) : Expiring(key, TimeSpan.FromSeconds(random.Next(1, 60)));
    }

    private static PutOperation Expiring(string key, TimeSpan length) => new(Bytes(key), Bytes("v")) { Lease = KeyExpiry.OfLength(length) };

    private static WriteOperation Count() => Client.Expiring.ExpiringOperations.ForSilos(Client.Do.Add("n", 1, Minute));

    private WriteCommand At(ulong? clock, WriteOperation operation) =>
        new(Session, new(++sequence), operation) { ClockMilliseconds = clock };

    private KeyValueEntry? Entry(string key) => Replication.PumpGroup.Take(KeyValueReader.GetAsync(machine.State, Bytes(key)));

    private IEnumerable<StateRow> RowsOf(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? before)
    {
        using var view = machine.State.OpenView();
        return [.. view.ScanAsync(from, before).ToBlockingEnumerable()];
    }
}
