using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Tests.Replication;

public sealed class PumpSnapshotTests
{
    private static readonly ReplicaPumpOptions SmallLog = new() { CompactAfterBytes = 3_000, KeepEntries = 4, SnapshotChunkBytes = 500 };

    [Fact]
    public void The_log_stays_bounded_and_a_restart_recovers_from_what_was_compacted()
    {
        using var group = new PumpGroup(options: SmallLog);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        Fill(group, leader, session, 1, 200);
        foreach (var replica in group.Replicas)
        {
            PumpGroup.Crash(replica);
            group.Start(replica);
            Assert.InRange(replica.Storage.Recovered.Entries.Count, 0, 100);
            Assert.True(replica.Storage.Recovered.Snapshot.LastIncluded.Index.Value > 100);
        }

        leader = group.ElectLeader();
        Assert.Equal(Value(1), group.ReadNow(leader, "k1"));
        Assert.Equal(Value(200), group.ReadNow(leader, "k200"));
    }

    [Fact]
    public void A_log_that_anothers_flush_made_dispensable_is_compacted_before_it_is_full()
    {
        using var group = new PumpGroup(options: SmallLog with { CompactAfterBytes = 40_000 });
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        Fill(group, leader, session, 1, 150);
        Assert.InRange(leader.Pump!.Node.RetainedBytes, 20_000, 39_000);
        Assert.Equal(LogIndex.Zero, leader.Pump.Node.CompactedTo.Index);

        // A store flushes the rows of all its replicas together.
        leader.Storage.State.FlushAsync().AsTask().Wait();
        Fill(group, leader, session, 151, 151);
        Assert.InRange(leader.Pump.Node.RetainedBytes, 0, 2_000);
        Assert.All(group.Followers, static follower => Assert.Equal(LogIndex.Zero, follower.Pump!.Node.CompactedTo.Index));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_log_of_large_entries_needs_no_flush_of_its_own_while_others_flush(bool skips)
    {
        using var group = new PumpGroup(options: new() { CompactAfterBytes = 40_000, KeepEntries = 40, SkipsNeedlessFlushes = skips });
        var leader = group.ElectLeader();
        var (session, state, ownFlushes) = (group.OpenSession(leader), leader.Storage.State, 0);
        for (var i = 1UL; i <= 300; i++)
        {
            Assert.True(i % 30 != 0 || state.FlushAsync().AsTask().IsCompleted);
            var durable = state.DurableApplied;
            Assert.IsType<Applied>(group.Put(leader, session, i, $"k{i}", new string('x', 1_000)));
            ownFlushes += state.DurableApplied == durable ? 0 : 1;
            Assert.InRange(leader.Pump!.Node.RetainedBytes, 0, 80_000);
        }

        Assert.Equal(skips, ownFlushes == 0);
    }

    [Theory]
    [InlineData(50, 400)]
    [InlineData(1000, 300)]
    public void A_log_that_may_not_shrink_further_does_not_keep_the_pump_busy(int keepEntries, int valueBytes)
    {
        // More bytes than the bound lie in fewer entries than are kept: nothing can be compacted, and nothing must be tried for ever.
        using var group = new PumpGroup(options: new() { CompactAfterBytes = 3_000, KeepEntries = keepEntries });
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        for (var i = 1UL; i <= 20; i++)
        {
            Assert.IsType<Applied>(group.Put(leader, session, i, $"k{i}", new string('x', valueBytes)));
        }
    }

    [Fact]
    public void Entries_that_nobody_committed_do_not_keep_the_pump_busy()
    {
        using var group = new PumpGroup(options: SmallLog);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        group.Network.CutOff.Add(leader.Address.Datacenter);
        PumpGroup.Propose(leader, Writes.Put(session, 1, "k", new string('x', 50_000)));
        group.Run();
    }

    [Fact]
    public void A_follower_that_lags_behind_the_log_gets_a_snapshot_in_chunks()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, session) = LetOneLagBehind(group);
        group.Network.CutOff.Clear();
        group.Tick(10);
        Assert.True(group.Network.Sent.Count(static p => p.Chunk is not null) > 3);
        Assert.Equal(leader.Pump!.Status.Applied, lagging.Pump!.Status.Applied);
        Assert.Equal(Rows(leader), Rows(lagging));

        // The sessions came with it: as leader it tells a retry apart.
        Assert.True(group.Settled(leader.Pump.TransferLeadershipAsync(lagging.Id)));
        group.Tick(1);
        Assert.Equal(lagging, group.Leader);
        Assert.IsType<Applied>(group.Put(lagging, session, 60, "k60", "a retry applies once"));
        Assert.Equal(Value(60), group.ReadNow(lagging, "k60"));
    }

    /// <summary>A holder of a lock was paused while another took it, and now a replica leads whose state came as a snapshot.</summary>
    [Fact]
    public void The_tokens_of_guards_come_with_a_snapshot()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, session) = LetOneLagBehind(group);
        var old = Acquire(61);
        var latest = Acquire(62);
        Fill(group, leader, session, 63, 120);
        group.Network.CutOff.Clear();
        group.Tick(20);
        Assert.True(lagging.Pump!.Node.CompactedTo.Index > new LogIndex(latest), "it came as a snapshot");
        Assert.True(group.Settled(leader.Pump!.TransferLeadershipAsync(lagging.Id)));
        group.Tick(1);
        Assert.Equal(lagging, group.Leader);

        Assert.Equal(RejectionReason.FencingTokenStale, Assert.IsType<Rejected>(Write(Guarded("late", old), 121)).Reason);
        Assert.IsType<Applied>(Write(Guarded("held", latest), 122));
        Assert.Equal("held", group.ReadNow(lagging, "k"));

        ulong Acquire(ulong sequence)
        {
            var fence = BatchOperation.Of(null, [new FenceOperation(Writes.Bytes("k"), "lock")]);
            return Assert.IsType<AppliedBatch>(Write(fence, sequence)).Revision.Value;
        }

        static PutOperation Guarded(string value, ulong token) =>
            new(Writes.Bytes("k"), Writes.Bytes(value)) { Guard = new("lock", token) };

        WriteResult Write(WriteOperation operation, ulong sequence) =>
            group.Settled(PumpGroup.Propose(group.Leader, new WriteCommand(session, new(sequence), operation))).Result;
    }

    /// <summary>Several chunks are on their way at once. A follower that took them all before it looks at a heartbeat would lose its leader.</summary>
    [Fact]
    public void A_follower_hears_its_leader_before_it_goes_on_after_a_chunk()
    {
        using var group = new PumpGroup();
        var leader = group.ElectLeader();
        var follower = group.Followers[0];
        var pump = follower.Pump!;
        var (term, later) = (pump.Node.Term, pump.Node.Term.Next());
        Task<Term>? next = null;
        var rows = new RowsThatTakeTime(() =>
        {
            Assert.True(pump.TryDeliver(new HeartbeatRequest(leader.Id, follower.Id, later, default, 1)));
            next = pump.ReadOwnStateAsync(_ => ValueTask.FromResult(pump.Node.Term), static _ => default);
        });
        var snapshot = new SnapshotRequest(leader.Id, follower.Id, term, new(new(term, new(1_000)), pump.Node.Configuration));
        var taken = pump.TakeChunkAsync(snapshot, new(null!, 0, IsLast: false, rows));
        Assert.True(group.Settled(taken).Accepted);
        Assert.Equal(later, group.Settled(next!));
    }

    [Fact]
    public void Chunks_lost_doubled_and_answered_to_late_only_cost_time()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, _) = LetOneLagBehind(group);
        var chunks = 0;
        group.Network.Rule = p => p.Chunk is null ? Fate.Deliver : (++chunks % 4) switch
        {
            1 => Fate.Duplicate,
            3 when chunks < 20 => Fate.Drop,
            _ => Fate.Deliver,
        };
        group.Network.CutOff.Clear();
        group.Tick(60);
        Assert.Equal(Rows(leader), Rows(lagging));
    }

    [Fact]
    public void A_stream_resumes_at_the_chunk_that_was_lost()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, _) = LetOneLagBehind(group);
        var lost = 0;
        group.Network.Rule = p => p.Chunk is { Number: 5 } && ++lost < 8 ? Fate.Drop : Fate.Deliver;
        group.Network.CutOff.Clear();
        group.Tick(20);
        Assert.Equal(8, lost);
        var numbers = group.Network.Sent.Where(static p => p.Chunk is not null).Select(static p => p.Chunk!.Number).ToArray();
        Assert.All(Enumerable.Range(0, 5), number => Assert.Single(numbers, number));
        Assert.Equal(8, numbers.Count(static number => number == 5));
        Assert.Equal(Rows(leader), Rows(lagging));
    }

    [Fact]
    public void A_stream_that_is_never_answered_is_given_up()
    {
        using var group = new PumpGroup(options: SmallLog with { SnapshotChunkAttempts = 3 });
        var (leader, lagging, _) = LetOneLagBehind(group);
        group.Network.Rule = static p => p.Chunk is { Number: 2 } ? Fate.Drop : Fate.Deliver;
        group.Network.CutOff.Clear();
        TickUntilChunksAreSent(group);
        Assert.Equal(3, group.Network.Sent.Count(static p => p.Chunk is { Number: 2 }));
        group.Network.Rule = static _ => Fate.Deliver;
        group.Tick(20);
        Assert.Equal(Rows(leader), Rows(lagging));
    }

    [Fact]
    public void A_stream_that_has_come_far_gets_more_attempts()
    {
        using var group = new PumpGroup(options: SmallLog with { SnapshotChunkAttempts = 3, SnapshotBytesPerAttempt = 1 });
        LetOneLagBehind(group);
        group.Network.Rule = static p => p.Chunk is { Number: 2 } ? Fate.Drop : Fate.Deliver;
        group.Network.CutOff.Clear();
        TickUntilChunksAreSent(group);
        Assert.Equal(15, group.Network.Sent.Count(static p => p.Chunk is { Number: 2 }));
    }

    [Fact]
    public void A_full_inbox_does_not_end_a_stream()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, _) = LetOneLagBehind(group);
        group.Network.Rule = p =>
        {
            for (var i = 0; p.Chunk is { Number: 2 } && i < SmallLog.MaxWaitingRequests; i++)
            {
                _ = PumpGroup.Read(lagging, "k");
            }

            return Fate.Deliver;
        };
        group.Network.CutOff.Clear();
        group.Tick(20);
        Assert.Single(group.Network.Sent, static p => p.Chunk is { Number: 0 });
        Assert.Equal(Rows(leader), Rows(lagging));
    }

    [Fact]
    public void A_late_chunk_of_an_earlier_snapshot_neither_counts_nor_disturbs()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, session) = LetOneLagBehind(group);
        group.Network.Rule = static p => p.Chunk is null ? Fate.Deliver : Fate.Drop;
        group.Network.CutOff.Clear();
        TickUntilChunksAreSent(group);
        SnapshotChunk[] early = [.. group.Network.Sent.Where(static p => p.Chunk is not null).Select(static p => p.Chunk!)];
        Fill(group, leader, session, 61, 120);
        group.Network.Rule = p =>
        {
            if (p.Chunk is { Number: 3 })
            {
                foreach (var chunk in early.Append(early[0] with { Number = 3 }))
                {
                    var request = (SnapshotRequest)FrameMessages.Decode(chunk.Frame.Messages).Single();
                    _ = lagging.Pump!.TakeChunkAsync(request, chunk);
                }
            }

            return Fate.Deliver;
        };
        group.Tick(20);
        Assert.Equal(Rows(leader), Rows(lagging));
        var taken = group.Network.Sent.Where(static p => p.Chunk is not null).Skip(early.Length).Select(static p => p.Chunk!.Number).ToArray();
        Assert.Equal(taken.Order(), taken);
    }

    [Fact]
    public void Chunks_that_are_always_doubled_still_get_through()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, _) = LetOneLagBehind(group);
        group.Network.Rule = static p => p.Chunk is null ? Fate.Deliver : Fate.Duplicate;
        group.Network.CutOff.Clear();
        group.Tick(20);
        Assert.Equal(Rows(leader), Rows(lagging));
    }

    [Fact]
    public void A_new_stream_that_begins_right_after_the_last_chunk_does_not_take_the_snapshot_away()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, _) = LetOneLagBehind(group);

        // The first chunk comes again just behind the last one, in the same round of the receiver.
        Parcel? first = null;
        var wasLast = false;
        group.Network.CutOff.Clear();
        group.Network.Rule = p =>
        {
            if (p.Chunk is { } chunk)
            {
                first ??= p;
                if (chunk.IsLast)
                {
                    wasLast = true;
                    var request = (SnapshotRequest)FrameMessages.Decode(chunk.Frame.Messages).Single();
                    _ = lagging.Pump!.TakeChunkAsync(request, chunk);
                    _ = lagging.Pump.TakeChunkAsync(request, first.Chunk!);
                    return Fate.Drop;
                }
            }

            return Fate.Deliver;
        };
        group.Tick(20);
        Assert.True(wasLast);
        Assert.NotNull(lagging.Pump);
        Assert.False(lagging.Pump.Completion.IsCompleted);
        Assert.Equal(Rows(leader), Rows(lagging));
    }

    [Fact]
    public void A_chunk_out_of_order_or_of_an_earlier_term_is_refused()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, _) = LetOneLagBehind(group);
        group.Network.Rule = static p => p.Chunk is null ? Fate.Deliver : Fate.Drop;
        group.Network.CutOff.Clear();
        group.Tick(10);
        var sent = group.Network.Sent.First(static p => p.Chunk is not null).Chunk!;
        var request = (SnapshotRequest)FrameMessages.Decode(sent.Frame.Messages).Single();
        Assert.False(group.Settled(lagging.Pump!.TakeChunkAsync(request, sent with { Number = 1 })).Accepted);
        Assert.False(group.Settled(lagging.Pump.TakeChunkAsync(request with { Term = new(0) }, sent)).Accepted);
        Assert.False(group.Settled(lagging.Pump.TakeChunkAsync(request with { To = leader.Id }, sent)).Accepted);
        Assert.True(group.Settled(lagging.Pump.TakeChunkAsync(request, sent)).Accepted);

        // One that comes early waits for those before it.
        var early = lagging.Pump.TakeChunkAsync(request, sent with { Number = 2 });
        group.Run();
        Assert.False(early.IsCompleted);

        // Refused, not taken and choked on.
        Assert.False(lagging.Pump.Completion.IsCompleted);
    }

    [Fact]
    public void A_follower_that_crashes_in_the_middle_begins_anew()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, _) = LetOneLagBehind(group);
        var chunks = 0;
        group.Network.Rule = p => p.Chunk is not null && ++chunks > 3 ? Fate.Drop : Fate.Deliver;
        group.Network.CutOff.Clear();
        group.Tick(3);
        Assert.True(chunks > 3);
        PumpGroup.Crash(lagging);
        group.Network.Rule = static _ => Fate.Deliver;
        group.Start(lagging);
        Assert.Equal(new LogIndex(0), lagging.Storage.Recovered.Snapshot.LastIncluded.Index);
        group.Tick(20);
        Assert.Equal(Rows(leader), Rows(lagging));
    }

    [Fact]
    public void An_installed_snapshot_survives_a_crash_right_after()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, _) = LetOneLagBehind(group);
        group.Network.CutOff.Clear();
        group.Tick(10);
        PumpGroup.Crash(lagging);
        group.Start(lagging);
        Assert.Equal(Rows(leader), Rows(lagging));
        group.Tick(5);
        Assert.Equal(leader.Pump!.Status.Applied, lagging.Pump!.Status.Applied);
    }

    [Fact]
    public void A_pump_stops_at_once_although_a_follower_has_not_answered_its_chunk()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, _, _) = LetOneLagBehind(group);
        group.Network.Rule = static p => p.Chunk is null ? Fate.Deliver : Fate.Hold;
        group.Network.CutOff.Clear();
        group.Tick(10);
        Assert.True(group.Network.HeldCount > 0);
        Assert.Equal(PumpStopReason.Requested, PumpGroup.Stop(leader).Reason);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_snapshot_that_is_on_its_way_goes_on_when_another_leader_is_elected(bool leadsAgain)
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, session) = LetOneLagBehind(group);
        var next = group.Followers.Single(follower => follower != lagging);
        group.Network.CutOff.Clear();
        group.Network.Rule = static parcel => parcel.Chunk?.Number > 1 ? Fate.Hold : Fate.Deliver;
        TickUntilChunksAreSent(group);
        HandOver(leader, next);
        if (leadsAgain)
        {
            HandOver(next, leader);
        }

        group.Tick(5);
        group.Network.Rule = static _ => Fate.Deliver;
        group.Network.Release();
        group.Tick(20);
        Fill(group, group.Leader, session, 61, 70);
        group.Tick(5);
        Assert.Equal(group.Leader.Pump!.Status.Applied, lagging.Pump!.Status.Applied);
        Assert.Equal(Rows(group.Leader), Rows(lagging));

        // Nobody began anew: each chunk but the first was sent once, by the first leader.
        var chunks = group.Network.Sent.Where(static parcel => parcel.Chunk?.Number > 0).ToArray();
        Assert.All(chunks, chunk => Assert.Equal(leader.Address.Datacenter, chunk.From));
        Assert.Equal(chunks.Length, chunks.DistinctBy(static chunk => chunk.Chunk!.Number).Count());

        void HandOver(Replica from, Replica to)
        {
            Assert.True(group.Settled(from.Pump!.TransferLeadershipAsync(to.Id)));
            group.Tick(2);
            Assert.Equal(to, group.Leader);
        }
    }

    [Fact]
    public void A_new_leader_sends_its_own_snapshot_if_the_former_one_is_gone()
    {
        using var group = new PumpGroup(options: SmallLog);
        var (leader, lagging, _) = LetOneLagBehind(group);
        group.Network.CutOff.Clear();
        group.Network.Rule = static parcel => parcel.Chunk?.Number > 1 ? Fate.Hold : Fate.Deliver;
        TickUntilChunksAreSent(group);
        PumpGroup.Crash(leader);
        group.Network.Rule = static _ => Fate.Deliver;

        // It cannot commit without the other.
        var next = group.Replicas.Single(replica => replica != leader && replica != lagging);
        for (var i = 0; !HasAll(); i++)
        {
            Assert.True(i < 200, "the follower waits for a leader that is gone");
            next.Time.Advance(TimeSpan.FromMilliseconds(200));
            lagging.Time.Advance(TimeSpan.FromMilliseconds(200));
            group.Tick(1, next, lagging);
        }

        Assert.Equal(Rows(next), Rows(lagging));

        bool HasAll() => lagging.Pump!.Status.Commit == next.Pump!.Status.Last && lagging.Pump.Status.Applied == next.Pump.Status.Applied;
    }

    private static (Replica Leader, Replica Lagging, SessionId Session) LetOneLagBehind(PumpGroup group)
    {
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        var lagging = group.Followers[0];
        group.Network.CutOff.Add(lagging.Address.Datacenter);

        // For a follower that was heard from lately the log would be kept.
        group.Tick(12, group.Replicas.Where(r => r != lagging));
        Fill(group, leader, session, 1, 60);
        group.Network.Sent.Clear();
        return (leader, lagging, session);
    }

    private static void TickUntilChunksAreSent(PumpGroup group)
    {
        for (var ticks = 0; !group.Network.Sent.Any(static p => p.Chunk is not null); ticks++)
        {
            Assert.True(ticks < 100, "no snapshot is sent");
            group.Tick(1);
        }
    }

    private static void Fill(PumpGroup group, Replica leader, SessionId session, int first, int last)
    {
        for (var i = first; i <= last; i++)
        {
            Assert.IsType<Applied>(group.Put(leader, session, (ulong)i, $"k{i}", Value(i)));
        }
    }

    private static string Value(int i) => $"{i}:{new string('v', 100)}";

    private static string[] Rows(Replica replica)
    {
        using var view = replica.Storage.State.OpenView();
        return [.. view.ScanAsync(ReadOnlyMemory<byte>.Empty, null).ToBlockingEnumerable()
            .Select(static row => $"{Convert.ToHexString(row.Key.Span)}={Convert.ToHexString(row.Value.Span)}")];
    }

    /// <summary>No rows, but something happens while they are read.</summary>
    private sealed class RowsThatTakeTime(Action meanwhile) : IReadOnlyList<SnapshotRow>
    {
        public int Count => 0;

        public SnapshotRow this[int index] => throw new ArgumentOutOfRangeException(nameof(index));

        public IEnumerator<SnapshotRow> GetEnumerator()
        {
            meanwhile();
            yield break;
        }

        System.Collections.IEnumerator System.Collections.IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
