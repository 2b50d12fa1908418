using System.Collections.Immutable;
using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc;

/// <summary>
/// The outer limits of every field in every request. Clients check them before they send a call, and silos before they run it. No valid
/// request reaches them, so the stricter rules of each field can assume that their input is small.
/// </summary>
/// <remarks><c>RequestLimitsTests</c> fails for a field of variable length that is not measured here.</remarks>
internal static class RequestLimits
{
    /// <summary>The maximum length of any field except a value. Text is measured in characters.</summary>
    public const int MaxFieldBytes = 16 * 1024;

    /// <summary>The maximum number of items in a list.</summary>
    public const int MaxListItems = 4096;

    /// <summary>The maximum size of a request. A buffer counts each time that it is used, although Orleans sends it only once.</summary>
    public const int MaxRequestBytes = 4 * 1024 * 1024;

    /// <summary>Describes the limit that an argument of a grain call exceeds. Null if it exceeds none.</summary>
    public static string? DescribeProblem(object? argument)
    {
        var size = new RequestSize();
        Measure(ref size, argument);
        return size.Problem;
    }

    private static void Measure(ref RequestSize size, object? argument)
    {
        switch (argument)
        {
            case Bundle bundle:
                size.AddField("ticket", bundle.Ticket);
                MeasureParts(ref size, bundle.Parts);
                break;
            case WriteRequest write:
                MeasureWrites(ref size, [write]);
                break;
            case ReadRequest read:
                MeasureReads(ref size, [read]);
                break;
            case ITicketedRequest request:
                size.AddField("ticket", request.Ticket);
                MeasureRequestToReplica(ref size, request);
                break;
            case WriteOperation operation:
                MeasureOperation(ref size, operation);
                break;
            case string text:
                size.AddText("name or text", text);
                break;
            case ReadOnlyMemory<byte> bytes:
                size.AddField("key or hash", bytes);
                break;
            default:
                MeasureAdministration(ref size, argument);
                break;
        }
    }

    private static void MeasureRequestToReplica(ref RequestSize size, ITicketedRequest request)
    {
        switch (request)
        {
            case WriteManyRequest many:
                MeasureWrites(ref size, many.Writes);
                break;
            case ReadManyRequest many:
                MeasureReads(ref size, many.Reads);
                break;
            case StaleReadRequest read:
                size.AddField("key", read.Key);
                break;
            case ReadAtLeastRequest read:
                size.AddField("key", read.Key);
                break;
            case ScanRequest scan:
                size.AddField("prefix", scan.Prefix);
                size.AddField("bound", scan.After.GetValueOrDefault());
                size.AddField("bound", scan.Before.GetValueOrDefault());
                size.AddField("part of a key", scan.ValuesOnlyOf);
                break;
            case WatchRequest watch:
                size.AddField("key or prefix", watch.Filter.Bytes);
                size.AddField("bound", watch.Filter.After);
                size.AddField("bound", watch.Filter.Before);
                size.AddField("part of a key", watch.Filter.ValuesOnlyOf);
                break;
        }
    }

    private static void MeasureParts(ref RequestSize size, ReadOnlySpan<BundlePart?> parts)
    {
        foreach (var part in size.AddList("parts", parts))
        {
            size.AddText("replica's name", part?.Replica);
            MeasureWrites(ref size, part?.Writes);
            MeasureReads(ref size, part?.Reads);
        }
    }

    private static void MeasureReads(ref RequestSize size, ReadOnlySpan<ReadRequest?> reads)
    {
        foreach (var read in size.AddList("reads", reads))
        {
            size.AddField("key", read?.Key ?? default);
            size.AddField("ticket", read?.Ticket);
        }
    }

    private static void MeasureWrites(ref RequestSize size, ReadOnlySpan<WriteRequest?> writes)
    {
        foreach (var write in size.AddList("writes", writes))
        {
            size.AddField("ticket", write?.Ticket);
            size.AddField("session's proof", write?.SessionProof);
            size.AddText("trace ID", write?.TraceParent);
            size.AddText("datacenter's name", write?.AwaitedIn);
            MeasureOperation(ref size, write?.Operation);
        }
    }

    private static void MeasureOperation(ref RequestSize size, WriteOperation? operation)
    {
        MeasureStep(ref size, operation);
        if (operation?.Content is not BatchOperation batch)
        {
            return;
        }

        foreach (var compare in size.AddList("comparisons", batch.If.AsSpan()))
        {
            size.AddField("key", compare?.Key ?? default);
            size.Add(compare?.Value.Length ?? 0);
        }

        // A batch within a batch is rejected without a look at its contents.
        foreach (var step in size.AddList("operations", batch.Then.AsSpan()))
        {
            MeasureStep(ref size, step);
        }

        foreach (var step in size.AddList("operations", batch.Else.AsSpan()))
        {
            MeasureStep(ref size, step);
        }

        foreach (var index in size.AddList<TrackedIndex>("indexes", (TrackedIndex[]?)batch.Maintains))
        {
            MeasureIndex(ref size, index);
        }
    }

    private static void MeasureStep(ref RequestSize size, WriteOperation? step)
    {
        size.AddField("key", step?.Key ?? default);
        size.AddText("guard's name", step?.Guard?.Name);
        size.AddText("guard's lock", step?.Guard?.Lock);
        switch (step)
        {
            case PutOperation put:
                size.Add(put.Value.Length);
                break;
            case PatchOperation patch:
                size.Add(Math.Max(patch.Length, patch.Delta.Length));
                break;
            case CompareAndSetOperation set:
                size.Add(set.Value.Length);
                size.Add(set.Expected.GetValueOrDefault().Length);
                break;
            case AppendOperation append:
                size.Add(append.Value.Length);
                break;
            case KeepAliveOperation renewal:
                size.AddList("leases", renewal.Leases.AsSpan());
                break;
            case FenceOperation fence:
                size.AddText("guard's name", fence.Name);
                break;
            case TrackOperation track:
                MeasureIndex(ref size, track.Index);
                break;
        }
    }

    private static void MeasureIndex(ref RequestSize size, TrackedIndex? index)
    {
        size.AddText("index's prefix", index?.IndexPrefix);
        size.AddText("state prefix", index?.StatePrefix);
        size.AddText("state suffix", index?.StateSuffix);
    }

    private static void MeasureAdministration(ref RequestSize size, object? argument)
    {
        switch (argument)
        {
            case LoginRequest login:
                size.AddField("nonce", login.Nonce);
                size.AddField("signature", login.Signature);
                size.AddFields("certificates", "certificate", login.Certificates);
                break;
            case VisitorProof proof:
                size.AddField("token's hash", proof.TokenHash);
                size.AddField("certificate", proof.Certificate);
                foreach (var authority in size.AddList<byte[]>("certificates", proof.Authorities))
                {
                    size.AddField("certificate", authority);
                }

                break;
            case AccessRole role:
                size.AddText("user's name", role.User);
                size.AddText("keyspace's name", role.Keyspace);
                size.AddText("prefix", role.Prefix);
                break;
            case KeyspaceDescriptor keyspace:
                MeasureKeyspace(ref size, keyspace);
                size.AddText("restore's id", keyspace.Restore);
                break;
            case KeyspaceChange change:
                MeasureDatacenters(ref size, change.PreferredLeaders);
                size.AddText("restore's id", change.Restore);
                break;
            case SplitOrder order:
                size.AddFields("split points", "split point", order.SplitPoints);
                break;
            case DatacenterId datacenter:
                MeasureDatacenters(ref size, [datacenter]);
                break;
            case ImmutableArray<DatacenterId> datacenters:
                MeasureDatacenters(ref size, datacenters);
                break;
            case ImmutableArray<int> replicas:
                size.AddList("replica counts", replicas.AsSpan());
                break;
            case ImmutableArray<string> gateways:
                foreach (var gateway in size.AddList("gateways", gateways.AsSpan()))
                {
                    size.AddText("gateway's address", gateway);
                }

                break;
        }
    }

    private static void MeasureKeyspace(ref RequestSize size, KeyspaceDescriptor keyspace)
    {
        size.AddText("keyspace's name", keyspace.Name);
        MeasureDatacenters(ref size, keyspace.Datacenters);
        MeasureDatacenters(ref size, keyspace.Witnesses);
        MeasureDatacenters(ref size, keyspace.PreferredLeaders);
        MeasureDatacenters(ref size, keyspace.NextAcceptors?.Datacenters ?? []);
        size.AddFields("split points", "split point", keyspace.SplitPoints);
        size.AddFields("split points", "split point", keyspace.Split?.SplitPoints ?? []);
        size.AddList("replica counts", keyspace.Replicas.AsSpan());
        size.AddList("replica counts", keyspace.ReplicasAfter.AsSpan());
        size.AddList("ancestors", keyspace.Ancestors.AsSpan());
    }

    private static void MeasureDatacenters(ref RequestSize size, ImmutableArray<DatacenterId> datacenters)
    {
        foreach (var datacenter in size.AddList("datacenters", datacenters.AsSpan()))
        {
            size.AddText("datacenter's name", datacenter.Value);
        }
    }
}
