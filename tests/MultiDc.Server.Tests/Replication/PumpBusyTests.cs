using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;
using ColdStorage = MultiDc.Server.Tests.Replication.PumpReadAheadTests.ColdStorage;

namespace MultiDc.Server.Tests.Replication;

/// <summary>A busy store costs no leadership, and one that hangs does. The election timeout has 10 ticks.</summary>
[Trait("Tier", "quick")]
public sealed class PumpBusyTests : IDisposable
{
    private const int MiB = 1024 * 1024;

    private readonly Dictionary<Replica, StoreLoad> loads = [];
    private PumpGroup group = null!;
    private Replica leader = null!;
    private Term term;
    private SessionId session;
    private ulong sequence;

    private bool HasSameLeader => group.Leader == leader && group.Replicas.All(replica => replica.Pump!.Status.Term == term);

    public void Dispose() => group?.Dispose();

    [Theory]
    [InlineData(true, true, 70, true)]
    [InlineData(true, true, 130, false)]
    [InlineData(true, false, 70, true)]
    [InlineData(false, true, 70, true)]
    [InlineData(false, true, 130, false)]
    [InlineData(false, false, 70, true)]
    public void A_sync_may_take_long_but_not_for_ever(bool ofLeader, bool isBusy, int ticks, bool stays)
    {
        Start();
        Replica[] slow = ofLeader ? [leader] : group.Followers;
        Array.ForEach(slow, replica => replica.Load!.NoteWritten(isBusy ? 2 * MiB : 0));
        var holds = Array.ConvertAll(slow, static replica => replica.Disk.HoldFlushes());
        for (var i = 0; i < ticks; i++)
        {
            // These appends take the place of heartbeats.
            _ = Put();
            group.Tick(1);
        }

        var hasStayed = HasSameLeader;
        Array.ForEach(holds, static hold => hold.Dispose());
        Assert.Equal(stays, hasStayed);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void An_apply_may_take_any_time_while_its_rows_come(bool ofLeader, bool rowsCome)
    {
        Start(isCold: true);
        ColdStorage[] disks = [.. group.Replicas.Where(one => (one == leader) == ofLeader).Select(static one => (ColdStorage)one.Storage)];
        GiveRows(isLast: false);
        Task<ApplyResult>[] writes = [.. Enumerable.Range(0, 60).Select(_ => Put())];
        for (var i = 0; i < 50; i++)
        {
            group.Tick(3);
            if (rowsCome)
            {
                GiveRows(isLast: false);
            }
        }

        var (hasStayed, answered) = (HasSameLeader, writes.Count(static write => write.IsCompleted));
        GiveRows(isLast: true);
        Assert.Equal(rowsCome, hasStayed);

        // Each part of the apply is answered by itself.
        Assert.Equal(!ofLeader ? 60 : rowsCome ? 48 : 0, answered);
        Assert.All(writes, write => Assert.IsType<Applied>(group.Settled(write).Result));

        void GiveRows(bool isLast)
        {
            foreach (var disk in disks)
            {
                var row = disk.Row;
                disk.Row = isLast ? null : new();
                row?.SetResult(null);
            }
        }
    }

    [Fact]
    public void A_leader_that_waits_for_a_row_reports_it_and_falls_silent_once_its_silo_is_degraded()
    {
        Start(isCold: true);
        var disk = (ColdStorage)leader.Storage;
        var row = disk.Row = new();
        _ = Put();
        group.Tick(10);
        leader.Time.Advance(TimeSpan.FromSeconds(1));
        var unfinished = leader.Load!.Timer.Read().Unfinished;
        leader.Suspicions.Fitness = Basics.Fitness.Degraded;
        group.Tick(40);
        var successor = group.Leader;
        disk.Row = null;
        row.SetResult(null);
        group.Run();
        Assert.Equal((TimeSpan.FromSeconds(1), TimeSpan.Zero), (unfinished, leader.Load.Timer.Read().Unfinished));
        Assert.NotSame(leader, successor);
    }

    [Fact]
    public void The_first_batches_of_a_load_make_all_silos_busy_and_a_slow_sync_strains_one()
    {
        Start();
        Assert.All(Enumerable.Range(0, 8), _ => Assert.IsType<Applied>(group.Settled(Put(33_000)).Result));
        using var hold = leader.Disk.HoldFlushes();
        _ = Put();
        group.Run();
        group.Tick(2);
        Assert.All(group.Replicas, replica => Assert.Equal((true, replica == leader), (replica.Load!.IsBusy, replica.Load.IsStrained)));
    }

    [Fact]
    public void A_busy_leader_takes_requests_during_a_long_sync()
    {
        Start(writesInBackground: true);
        Strain();
        using var hold = leader.Disk.HoldFlushes();
        _ = Put();
        group.Tick(30);
        var read = leader.Pump!.ReadOwnStateAsync(static _ => ValueTask.FromResult(true), static _ => false);
        group.Run();
        Assert.True(PumpGroup.Done(read));
    }

    [Fact]
    public void A_leader_that_hears_nobody_ends_its_keepalives()
    {
        Start();
        Strain();
        group.Network.Rule = p => p.To == leader.Address.Datacenter ? Fate.Drop : Fate.Deliver;
        group.Tick(60);
        group.Network.Sent.Clear();
        group.Tick(60);
        Assert.DoesNotContain(group.Network.Sent, p => p.Message is HeartbeatRequest && p.From == leader.Address.Datacenter);
        Assert.NotEqual(leader, group.Leader);
    }

    [Fact]
    public void Keepalives_confirm_no_read()
    {
        Start();
        Strain();
        group.Network.Sent.Clear();
        var read = PumpGroup.Read(leader, "k");
        for (var i = 0; i < 70; i++)
        {
            // The followers' pumps get no thread.
            Array.ForEach([.. group.Replicas], static replica => replica.Pump!.Tick());
            leader.Scheduler.RunUntilIdle();
            group.Network.Deliver();
        }

        Assert.Contains(group.Network.Sent, static packet => packet.Message is WakeRequest);
        Assert.Equal((true, false), (HasSameLeader, read.IsCompleted));
        Assert.Null(group.Settled(read));
    }

    [Fact]
    public void Strained_silos_ignore_late_pings_and_wait_longer_for_each_other()
    {
        Start();
        Strain();
        Array.ForEach(group.Followers, follower => follower.Suspicions.Suspected.Add(leader.Address.Datacenter));
        group.Tick(10);
        group.Network.CutOff.Add(leader.Address.Datacenter);
        group.Tick(35);
        Assert.True(HasSameLeader);
        group.Tick(30);
        Assert.NotEqual(RaftRole.Leader, leader.Pump!.Status.Role);
        Assert.NotNull(group.Leader);
    }

    [Fact]
    public void Strained_silos_replace_a_killed_leader_at_once()
    {
        Start();
        Strain();
        PumpGroup.Crash(leader);
        Array.ForEach([.. group.Replicas], replica => replica.Pump?.Miss(leader.Address.Datacenter));
        group.Tick(9);
        Assert.NotNull(group.Leader);
    }

    [Fact]
    public void A_leader_under_pressure_refuses_large_writes_and_takes_small_ones()
    {
        Start();
        Press(1, [.. group.Replicas]);
        Assert.Null(Admit(leader, 100_000));
        Assert.True(Admit(leader, 100_000) is { Reason: RejectionReason.Overloaded, RetryAfter: not null });
        Assert.Null(Admit(leader, 1));

        // A follower must name the leader instead.
        Assert.Null(Admit(group.Followers[0], 100_000) ?? Admit(group.Followers[0], 100_000));
        Press(0, leader);
        Assert.Null(Admit(leader, 100_000));

        Rejected? Admit(Replica replica, int bytes) => replica.Pump!.Admission.Admit(
            new(session, new(++sequence), new PutOperation("k"u8.ToArray(), new byte[bytes]), TimeSpan.FromSeconds(1)), hasPriority: false);
    }

    [Fact]
    public void Followers_that_drop_entries_keep_their_leader()
    {
        Start();
        Press(1, group.Followers);
        var write = Put(100_000);
        for (var i = 0; i < 60; i++)
        {
            group.Tick(1);
            write = Put(2000);
        }

        group.Run();
        Assert.Equal((true, false), (HasSameLeader, write.IsCompleted));
        Press(0, group.Followers);
        group.Tick(10);
        Assert.IsType<Applied>(PumpGroup.Done(write).Result);
    }

    [Fact]
    public async Task A_chunk_of_a_snapshot_is_answered_late_under_pressure()
    {
        Start();
        var follower = group.Followers[0];
        Press(1, follower);
        var request = new SnapshotRequest(leader.Id, follower.Id, term, new(new(term, new(100)), leader.Pump!.Status.Configuration));
        var reply = follower.Pump!.TakeChunkAsync(request, new(default!, 0, false, []));
        group.Run();
        Assert.False(reply.IsCompleted);
        follower.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.True((await reply).Accepted);
    }

    [Theory]
    [InlineData(0.25, 16)]
    [InlineData(0.5, 4)]
    [InlineData(1, 0.25)]
    public void The_rate_of_writes_falls_with_the_pressure_and_renewals_go_on(double pressure, double mebibytesPerSecond)
    {
        var time = new FakeTimeProvider();
        var (load, bytes) = (new SiloLoad(() => new(pressure, false), time) { Run = static work => work() }, 0.0);
        for (var i = 0; i < 50; i++)
        {
            bytes += Enumerable.Range(0, 500).Sum(_ => load.AdmitsWrite(20_000, hasPriority: false) ? 20_000 : 0);
            Assert.Equal((true, false), (load.AdmitsWrite(20_000, hasPriority: true), load.AdmitsWrite(MiB, hasPriority: true)));
            time.Advance(TimeSpan.FromMilliseconds(200));
        }

        Assert.InRange(bytes / 10 / MiB / mebibytesPerSecond, 0.95, 1.05);
    }

    [Theory]
    [InlineData(0.9, false)]
    [InlineData(1.1, true)]
    public void A_silo_is_busy_from_a_mebibyte_a_second_and_strained_only_if_it_is_delayed_too(double mebibytesPerSecond, bool isBusy)
    {
        var time = new FakeTimeProvider();
        var load = new SiloLoad(static () => StoreLoad.None, time);
        for (var i = 0; i < 100; i++)
        {
            load.NoteWritten((long)(mebibytesPerSecond * MiB));
            time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal((isBusy, false), (load.IsBusy, load.IsStrained));
        load.NoteDelay();
        Assert.Equal(isBusy, load.IsStrained);
        time.Advance(SiloLoad.Memory);
        Assert.False(load.IsBusy);
    }

    [Theory]
    [InlineData(3, MiB / 4, 0)]
    [InlineData(1, MiB, 0)]
    [InlineData(8, 33_000, 5)]
    [InlineData(50, 33_000, 30)]
    public void A_few_large_writes_are_no_load_and_a_short_load_is_soon_forgotten(int writes, int bytes, int busySeconds)
    {
        Start();
        Assert.All(Enumerable.Range(0, writes), _ => Assert.IsType<Applied>(group.Settled(Put(bytes)).Result));
        var seconds = 0;
        for (; seconds < 100 && leader.Load!.IsBusy; seconds++)
        {
            leader.Time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(busySeconds, seconds);
    }

    [Theory]
    [InlineData(MiB / 4, true, true)]
    [InlineData(MiB / 4, false, false)]
    [InlineData(10_000, true, false)]
    public void A_load_that_crawls_keeps_a_delayed_silo_busy(int bytes, bool isDelayed, bool isBusy)
    {
        var time = new FakeTimeProvider();
        var load = new SiloLoad(static () => StoreLoad.None, time);
        load.NoteWritten(2 * MiB);
        for (var i = 0; i < 20; i++)
        {
            time.Advance(TimeSpan.FromSeconds(4));
            if (isDelayed)
            {
                load.NoteDelay();
            }

            load.NoteWritten(bytes);
        }

        Assert.Equal(isBusy, load.IsBusy);
    }

    [Fact]
    public async Task Nobody_waits_for_a_store_that_does_not_tell_its_load()
    {
        var answer = new TaskCompletionSource();
        var load = new SiloLoad(Measure, new FakeTimeProvider());
        Assert.False(load.IsBusy);
        answer.SetResult();
        Assert.True(await Task.Run(() => SpinWait.SpinUntil(() => load.IsBusy, 60_000)));

        StoreLoad Measure()
        {
            SpinWait.SpinUntil(() => answer.Task.IsCompleted, 30_000);
            return new(0, isMerging: true);
        }
    }

    private void Start(bool isCold = false, bool writesInBackground = false)
    {
        group = new(
            options: new() { MaxRowsPerApply = 4 }, nodeOptions: PumpGroup.PlainNode with { SendWhilePersisting = true },
            canGoOnWhileWriting: writesInBackground, hasSuspicions: true);
        foreach (var replica in group.Replicas)
        {
            PumpGroup.Stop(replica);
            replica.Load = new(() => loads.GetValueOrDefault(replica, StoreLoad.None), replica.Time) { Run = static work => work() };
            var storage = PumpGroup.Take(replica.Store.OpenAsync(replica.Name, null))!;
            group.StartPump(replica, replica.Storage = isCold ? new ColdStorage(storage) : storage);
        }

        leader = group.ElectLeader();
        (term, session) = (leader.Pump!.Status.Term, group.OpenSession(leader));
    }

    private void Strain()
    {
        foreach (var replica in group.Replicas)
        {
            replica.Load!.NoteWritten(2 * MiB);
            replica.Load.NoteDelay();
        }
    }

    private void Press(double pressure, params Replica[] replicas)
    {
        foreach (var replica in replicas)
        {
            loads[replica] = new(pressure, false);
            replica.Time.Advance(TimeSpan.FromMilliseconds(50));
        }
    }

    private Task<ApplyResult> Put(int bytes = 1) =>
        PumpGroup.Propose(leader, Writes.Put(session, ++sequence, $"k{sequence}", new string('v', bytes)));
}
