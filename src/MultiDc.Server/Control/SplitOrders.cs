using System.Collections.Immutable;
using System.Text;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Ring;
using MultiDc.Server.Splits;

namespace MultiDc.Server.Control;

/// <summary>Plans, begins and cancels splits, and tells how far they are. <see cref="SplitKeeper"/> does the work.</summary>
internal sealed class SplitOrders(RoutedSplitCalls calls, SystemShards shards, IDatacenterLinks links, TimeProvider time)
{
    private const string Counting = "the shards are still counting their rows";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);
    private static readonly Unknown NotConfirmed = new("the ring has not confirmed it. Retry the request");

    // Consul's API keeps nothing else in its keyspace.
    private static readonly string[] ConsulPrefixes = ["delay/", "kv/", "lock/", "node/", "removal/", "service/", "session/"];

    // A look costs each shard a round of messages. So those who wait share one for a while.
    private volatile Look? lastLook;
    private volatile Stall? lastStall;

    public Task<SplitReport> BeginAsync(string name, SplitOrder order, bool onlyPlans) =>
        OfAsync(name, (ring, keyspace) => BeginAsync(ring, keyspace, order, onlyPlans, isAutomatic: false));

    /// <summary>Doubles the shards of a keyspace that has grown. That adds load, so it waits until no datacenter is down.</summary>
    public Task<SplitReport> BeginAutomaticAsync(KeyspaceDescriptor large) => OfAsync(large.Name, (ring, keyspace) =>
        BeginAsync(ring, keyspace, new() { ShardCount = 2 * large.ShardCount }, onlyPlans: false, isAutomatic: true));

    private async Task<SplitReport> BeginAsync(
        RingSnapshot ring, KeyspaceDescriptor keyspace, SplitOrder order, bool onlyPlans, bool isAutomatic)
    {
        var name = keyspace.Name;
        // A restore replaces the one shard to raise its revisions.
        if (keyspace.Purpose == KeyspacePurpose.Consul && order?.Above is null)
        {
            return new(RefuseConsul(name));
        }

        KeyspaceDescriptor children;
        try
        {
            children = keyspace.WithShards(order ?? new());
        }
        catch (ArgumentException exception)
        {
            return new(SplitAdmission.Refuse(name, RejectionReason.InvalidArgument, exception.Message));
        }

        var above = order?.Above?.Value;
        if (above > FirstNumbers.MaxAbove)
        {
            var why = $"it cannot begin above revision {above}; at most {FirstNumbers.MaxAbove} is allowed";
            return new(SplitAdmission.Refuse(name, RejectionReason.InvalidArgument, why));
        }

        var newest = keyspace.Split is { Phase: SplitPhase.Copying } ? keyspace.OtherGroup! : keyspace;
        if (children.DescribeOther(newest) is null && (above is null || newest.FirstIndex > above))
        {
            return Report(keyspace);
        }

        var refusal = await FindConsulAsync(keyspace) ?? SplitAdmission.FindObstacle(ring, keyspace, children, order!);
        if (refusal is not null)
        {
            return new(refusal);
        }

        var parents = await calls.LookAsync(keyspace);
        var usage = await GetUsageAsync(keyspace);
        var plan = Report(keyspace) with
        {
            ShardCount = children.ShardCount,
            Bytes = parents.Sum(static one => one?.RowBytes ?? 0),
            AbsentDatacenters = keyspace.Datacenters.RemoveAll(usage.ContainsKey),
        };
        refusal = SplitAdmission.FindAbsence(ring, keyspace, links, usage.ContainsKey, isAutomatic)
            ?? usage.Select(one => SplitAdmission.FindObstacle(keyspace, plan.Bytes, one.Key, one.Value)).OfType<Rejected>()
                .FirstOrDefault();
        if (refusal is not null)
        {
            return new(refusal);
        }

        if (parents.Contains(null))
        {
            return new(SplitAdmission.Refuse(name, RejectionReason.Unavailable, "some shards do not answer. Try again"));
        }

        if (parents.Any(static one => one!.Bytes is null))
        {
            // Shards count after a restart. The obstacle tells callers that this ends without anybody's help.
            return new(SplitAdmission.Refuse(name, RejectionReason.Unavailable, $"{Counting}. Try again")) { Obstacle = Counting };
        }

        if (onlyPlans)
        {
            return plan;
        }

        // The parents go on counting until they are sealed.
        var first = Math.Max(
            FirstNumbers.IndexAt(ring, above ?? 0, time.GetUtcNow()), parents.Max(static one => one!.Revision) + FirstNumbers.Gap);
        var begun =
            await ChangeAsync(name, (now, present) => (refusal = SplitAdmission.FindObstacle(now, present, children, order!)) is null
            ? now.WithSplitBegun(keyspace, children with { FirstIndex = first }) : now);
        return begun?.OtherGroup?.ShardCount == children.ShardCount && refusal is null ? plan with { Keyspace = begun }
            : new(refusal ?? (WriteResult)NotConfirmed);
    }

    public Task<SplitReport> CancelAsync(string name) => OfAsync(name, async (_, _) =>
        await ChangeAsync(name,
            static (ring, now) => now.Split?.Phase == SplitPhase.Copying ? ring.WithSplitPhase(now, SplitPhase.Cancelling) : ring) switch
        {
            null => new(NotConfirmed),
            { Parents: not null } late => new(new Rejected(
                RejectionReason.PreconditionFailed, $"it is too late: keyspace '{name}' has its {late.ShardCount} new shards")),
            var keyspace => Report(keyspace),
        });

    public Task<SplitReport> GetAsync(string name) => OfAsync(name, async (_, keyspace) =>
    {
        if (keyspace.Split is null or { Phase: SplitPhase.Retired })
        {
            return Report(keyspace);
        }

        if (lastStall is not { } stall || stall.Split != keyspace.Split || time.GetElapsedTime(stall.At) > Patience)
        {
            stall = new(keyspace.Split, time.GetTimestamp(), calls.FindStallAsync(name));
            lastStall = stall;
        }

        var report = await ReportProgressAsync(keyspace);
        if (await stall.Error is not { } error)
        {
            return report;
        }

        return report with { Obstacle = report.Obstacle is { } advice ? $"{advice} ({error})" : $"the split is stalled: {error}" };
    });

    private async Task<SplitReport> ReportProgressAsync(KeyspaceDescriptor keyspace)
    {
        if (keyspace.Split?.Phase != SplitPhase.Copying)
        {
            return Report(keyspace);
        }

        if (lastLook is not { } look || look.Split != keyspace.Split || time.GetElapsedTime(look.At) > Patience)
        {
            look = new(keyspace.Split, time.GetTimestamp(), Task.WhenAll(calls.LookAsync(keyspace), calls.LookAsync(keyspace.OtherGroup!)));
            lastLook = look;
        }

        var looks = await look.Shards;
        return Report(keyspace) with
        {
            Bytes = looks[0].Sum(static one => one?.RowBytes ?? 0),
            CopiedBytes = looks[1].Sum(static one => one?.RowBytes ?? 0),
            Obstacle = looks[0].Contains(null) ? "some old shards do not answer. 'multidc status' shows them"
                : looks[1].Contains(null) ? "some new shards do not answer yet. 'multidc status' shows them"
                : looks[0].Min(static one => one!.State.Round) > SplitDriver.LateRound
                    ? "the remaining changes cannot be copied within a short write pause (see event 7312 of the silos). Write less for a "
                        + "moment, or cancel"
                : null,
        };
    }

    private static SplitReport Report(KeyspaceDescriptor keyspace) => new(null)
    {
        Keyspace = keyspace, ShardCount = keyspace.Split is { Phase: SplitPhase.Copying } split ? split.ShardCount : keyspace.ShardCount,
    };

    private async Task<SplitReport> OfAsync(string name, Func<RingSnapshot, KeyspaceDescriptor, Task<SplitReport>> serve) =>
        await calls.ChangeRingAsync(static ring => ring) is not { } ring
            ? new(new Rejected(RejectionReason.Unavailable, "the ring does not answer"))
        : ring.TryGetKeyspace(name, out var keyspace) ? await serve(ring, keyspace)
        : new(new Rejected(RejectionReason.UnknownKeyspace, $"there is no keyspace '{name}'"));

    private async Task<KeyspaceDescriptor?> ChangeAsync(string name, Func<RingSnapshot, KeyspaceDescriptor, RingSnapshot> change) =>
        await calls.ChangeRingAsync(ring => ring.TryGetKeyspace(name, out var now) ? change(ring, now) : ring) is { } after
        && after.TryGetKeyspace(name, out var changed) ? changed : null;

    // Datacenters that do not answer are left out.
    private async Task<SortedDictionary<DatacenterId, ImmutableArray<SiloUsage>>> GetUsageAsync(KeyspaceDescriptor keyspace)
    {
        var answers = await Task.WhenAll(keyspace.Datacenters.Select(datacenter =>
            calls.CallAsync<IUsageGrain, ImmutableArray<SiloUsage>>(datacenter, static grain => grain.GetUsageAsync(), Patience)));
        return new(keyspace.Datacenters.Zip(answers).Where(static one => !one.Second.IsDefaultOrEmpty).ToDictionary());
    }

    // Guesses for a keyspace without a purpose. Consul's index is the revision of one log. Sessions alone could be anybody's.
    private async Task<Rejected?> FindConsulAsync(KeyspaceDescriptor keyspace)
    {
        if (keyspace.Purpose is not null || keyspace.ShardCount > 1 || keyspace.IsRestoring)
        {
            return null;
        }

        var page = await shards.Router.ScanAsync(
            keyspace.ShardAt(0), keyspace.FullPlaces, new(default, null, 1000, default) { KeysOnly = true }, Patience);
        if (page.Rejection is { } silence)
        {
            return SplitAdmission.Refuse(keyspace.Name, RejectionReason.Unavailable, silence.Detail);
        }

        var prefixes = page.Entries.Select(static entry => Encoding.UTF8.GetString(entry.Key.Span).Split('/')[0] + '/').ToHashSet();
        var looksLikeConsul = prefixes.IsSubsetOf(ConsulPrefixes) && prefixes.Overlaps(["kv/", "node/", "service/"]);
        return keyspace.Name == "consul" || looksLikeConsul ? RefuseConsul(keyspace.Name) : null;
    }

    private static Rejected RefuseConsul(string keyspace) =>
        SplitAdmission.Refuse(keyspace, RejectionReason.PreconditionFailed, "it is used by the Consul API, which needs one shard");

    private sealed record Look(KeyspaceSplit Split, long At, Task<SplitReply?[][]> Shards);

    private sealed record Stall(KeyspaceSplit Split, long At, Task<string?> Error);
}
