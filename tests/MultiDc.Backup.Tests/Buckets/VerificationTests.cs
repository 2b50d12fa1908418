using MultiDc.Backup.Chains;
using MultiDc.Backup.Tests.Backups;
using static MultiDc.Backup.Tests.Buckets.ChainBench;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>The writer reads its newest chain back, with a system and a bucket in memory.</summary>
public sealed class VerificationTests : IAsyncLifetime
{
    private readonly BusySystem system = new(TimeProvider.System);

    private ChainBench Bench { get; } = new();

    public async Task InitializeAsync()
    {
        await system.CreateKeyspaceAsync("shop", 2);
        system.Put("shop", "key", "value");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData(true, "/parts/", true)]
    [InlineData(true, "/log/0000000000", true)]
    [InlineData(true, "-point", true)]
    [InlineData(true, "/parts/", false)]
    [InlineData(true, "-point", false)]
    [InlineData(false, "/parts/", true)]
    [InlineData(false, "/parts/", false)]
    [InlineData(false, "-point", false)]
    public async Task A_changed_or_deleted_object_is_reported_and_a_good_chain_follows(bool isContinuous, string part, bool isChanged)
    {
        await using var writer = Bench.Start(system, new() { Continuous = isContinuous, VerifyEvery = "50ms" });
        await UntilAsync("a verified point", () => writer.Status.Keyspaces is [{ IsVerified: true }]);
        Assert.Empty(writer.Status.Damage);
        var damaged = Assert.Single(await Bench.ListAsync()).Name;

        Damage(part, isChanged);
        await UntilAsync("a verified replacement", () => writer.Status is { Damage: [_], Keyspaces: [{ IsVerified: true }] });

        Assert.Contains($"{damaged}", writer.Status.Damage[0].Detail, StringComparison.Ordinal);
        var newest = (await ChooseAsync()).Points.Single();
        Assert.NotEqual(damaged, newest.Chain.Name);
        Assert.Equal(system.StateOf("shop"), (await FetchAsync(Bench.Bucket, newest)).Keys);
    }

    [Theory]
    [InlineData("/parts/")]
    [InlineData("-point")]
    public async Task A_new_writer_reports_damage_from_before_its_start(string part)
    {
        await using (var first = Bench.Start(system))
        {
            await first.CatchUpAsync();
        }

        Damage(part, isChanged: true);
        await using var second = Bench.Start(system);
        await UntilAsync("a verified replacement", () => second.Status is { Damage: [_], Keyspaces: [{ IsVerified: true }] });
        Assert.Equal(system.StateOf("shop"), (await FetchAsync(Bench.Bucket, (await ChooseAsync()).Points.Single())).Keys);
    }

    [Fact]
    public async Task Damage_is_reported_even_if_the_chain_is_replaced_while_its_verification_waits()
    {
        await using (var first = Bench.Start(system))
        {
            await first.CatchUpAsync();
        }

        Damage("-point", isChanged: true);
        await using var second = Bench.Start(system);
        await second.Work.ReadBackAsync(OccupyUntilReplacedAsync, default);
        await UntilAsync("a verified replacement", () => second.Status is { Damage: [_], Keyspaces: [{ IsVerified: true }] });

        async Task<ChosenPoint> OccupyUntilReplacedAsync()
        {
            await second.CatchUpAsync();
            await second.CatchUpAsync();
            return ChainAudit.NewestPointOf((await Bench.ListAsync())[^1]);
        }
    }

    [Fact]
    public async Task An_archived_object_is_damage()
    {
        await using var writer = Bench.Start(system, new() { VerifyEvery = "50ms" });
        await UntilAsync("a verified point", () => writer.Status.Keyspaces is [{ IsVerified: true }]);
        Bench.Archived = Bench.Objects.Keys.Single(static name => name.Contains("/parts/", StringComparison.Ordinal));
        await UntilAsync("a verified replacement", () => writer.Status is { Damage: [_], Keyspaces: [{ IsVerified: true }] });
        Assert.Contains(Bench.Archived, writer.Status.Damage[0].Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_expired_format_object_stops_no_restore_and_is_written_again()
    {
        Bench.UpkeepEvery = TimeSpan.FromMilliseconds(50);
        await using (var writer = Bench.Start(system))
        {
            await writer.CatchUpAsync();
            Damage("format", isChanged: false);
            await UntilAsync("the format", () => Bench.Count("format") == 1);
        }

        Damage("format", isChanged: false);
        Assert.Equal(system.StateOf("shop"), (await FetchAsync(Bench.Bucket, (await ChooseAsync()).Points.Single())).Keys);
    }

    [Fact]
    public async Task A_chain_with_a_former_key_is_not_damage()
    {
        await using (var first = Bench.Start(system))
        {
            await first.CatchUpAsync();
        }

        Bench.UseKeys(1);
        await using var second = Bench.Start(system);
        await UntilAsync("a verified point", () => second.Status.Keyspaces is [{ IsVerified: true }]);
        Assert.Empty(second.Status.Damage);
    }

    [Fact]
    public async Task Changes_count_toward_the_rate_of_a_verification()
    {
        await using (var writer = Bench.Start(system))
        {
            await writer.CatchUpAsync();
            system.Put("shop", "large", new string('x', 100_000));
            await writer.CatchUpAsync();
        }

        var chain = Assert.Single(await Bench.ListAsync());
        var clock = new PauseCounter();
        await Bench.Bucket.VerifyAsync(chain, chain.Points[^1], new RateLimit(1_000, clock), default);
        Assert.InRange(clock.LongestPause.TotalSeconds, 100, 101);
    }

    [Fact]
    public async Task The_list_warns_of_points_that_a_missing_segment_makes_unusable()
    {
        await using (var writer = Bench.Start(system))
        {
            await writer.CatchUpAsync();
        }

        Assert.Empty(Assert.Single(await ChainCatalog.ListAsync(Bench.Bucket, new(), default)).Warnings);
        Damage("/log/0000000000", isChanged: false);
        var entry = Assert.Single(await ChainCatalog.ListAsync(Bench.Bucket, new(), default));
        Assert.EndsWith("lacks segment 0", Assert.Single(entry.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_point_from_a_clock_that_was_ahead_is_reported_after_the_correction()
    {
        Bench.Clock.Shift = TimeSpan.FromHours(1);
        await using var writer = Bench.Start(system);
        await UntilAsync("a verified point", () => writer.Status.Keyspaces is [{ IsVerified: true }]);
        Assert.Null(writer.Status.FuturePoint);
        Bench.Clock.Shift = default;
        Assert.NotNull(writer.Status.FuturePoint);
    }

    private Task<PointChoice> ChooseAsync() => ChainCatalog.ChooseAsync(Bench.Bucket, new(), new(null, null, TimeProvider.System), default);

    private void Damage(string part, bool isChanged)
    {
        var name = Bench.Objects.Keys.Order().Last(name => name.Contains(part, StringComparison.Ordinal));
        var (content, at) = Bench.Objects[name];
        if (isChanged)
        {
            Bench.Objects[name] = ([.. content[..^1], (byte)~content[^1]], at);
        }
        else
        {
            Assert.True(Bench.Objects.TryRemove(name, out _));
        }
    }

    // Its time stands still, and every pause ends at once.
    private sealed class PauseCounter : TimeProvider
    {
        public TimeSpan LongestPause { get; private set; }

        public override long GetTimestamp() => 0;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            LongestPause = dueTime > LongestPause ? dueTime : LongestPause;
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
