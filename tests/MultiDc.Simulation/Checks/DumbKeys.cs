using System.Globalization;
using System.Text;
using MultiDc.Grains;

namespace MultiDc.Simulation;

/// <summary>What a key holds.</summary>
internal sealed record DumbEntry(string Value, ulong Create, ulong Modify, ulong Version, ulong Lease)
{
    /// <summary>What the product says of it.</summary>
    public static DumbEntry Of(KeyValueEntry entry)
    {
        var value = Encoding.UTF8.GetString(entry.Value.Span);
        return new(value, entry.CreateRevision.Value, entry.ModifyRevision.Value, entry.Version, entry.Lease.Value);
    }

    public override string ToString() => $"{Value}/{Create}/{Modify}/{Version}/{Lease}";
}

/// <summary>What one entry of the log did to one key; null: it is gone.</summary>
internal readonly record struct DumbChange(ulong Revision, string Key, DumbEntry? After);

/// <summary>Keys, guards and leases as dictionaries, and what writes do to them, by their rules and not by the product's code.</summary>
internal sealed class DumbKeys
{
    // Of the entry that is being applied: each key that it writes, as it was before, in the order of the first writes.
    private readonly List<(string Key, DumbEntry? Before)> touched = [];

    public SortedDictionary<string, DumbEntry> Entries { get; } = new(StringComparer.Ordinal);

    /// <summary>By its name, the greatest token that was seen.</summary>
    public SortedDictionary<string, ulong> Guards { get; } = new(StringComparer.Ordinal);

    /// <summary>How long each lease lives, and which entry renewed it last.</summary>
    public SortedDictionary<ulong, (TimeSpan Ttl, ulong RenewedAt)> Leases { get; } = [];

    /// <summary>What those who watch are told.</summary>
    public List<DumbChange> Changes { get; } = [];

    /// <summary>What the client is told, without the revision.</summary>
    public string Apply(ulong index, WriteOperation operation)
    {
        if (operation.Guard is { } guard)
        {
            if (Guards.TryGetValue(guard.Name, out var greatest) && guard.Token < greatest)
            {
                return nameof(RejectionReason.FencingTokenStale);
            }

            Guards[guard.Name] = guard.Token;
        }

        var (guardsBefore, said) = (Guards.ToArray(), operation is BatchOperation batch ? All(index, batch) : One(index, operation));
        if (said.IsRefused)
        {
            foreach (var (key, before) in touched)
            {
                Put(key, before);
            }

            touched.Clear();
            Leases.Remove(index);
            Guards.Clear();
            Array.ForEach(guardsBefore, one => Guards.Add(one.Key, one.Value));
        }

        TellChanges(index);
        return said.Text;
    }

    /// <summary>The leader has found that the lease's life is over; false: it was renewed meanwhile, or is gone.</summary>
    public bool Expire(ulong index, ulong lease, ulong renewedAt)
    {
        var ends = Leases.TryGetValue(lease, out var present) && present.RenewedAt == renewedAt;
        if (ends)
        {
            End(lease);
            TellChanges(index);
        }

        return ends;
    }

    /// <summary>The same in words of what the product told.</summary>
    public static string Describe(WriteResult told) => told switch
    {
        AppliedBatch batch => $"{(batch.Succeeded ? "then" : "else")} {string.Join(", ", batch.Results.Select(static step => step switch
        {
            { Entry: { } entry } => DumbEntry.Of(entry).ToString(),
            { Number: { } number } => Text(number),
            _ => "-",
        }))}",
        AppliedNumber number => Text(number.Number),
        AppliedKeepAlive keep => $"lost {string.Join(' ', keep.Lost)}",
        Applied => "-",
        Rejected rejected => rejected.Reason.ToString(),
        _ => "unknown",
    };

    private (string Text, bool IsRefused) All(ulong index, BatchOperation batch)
    {
        var holds = batch.If.All(compare => Holds(compare, Entries.GetValueOrDefault(Text(compare.Key))));
        var results = new List<string>();
        if (holds && batch.Grant is { } grant)
        {
            One(index, grant);
        }

        foreach (var step in holds ? batch.Then : batch.Else)
        {
            var isBound = Leases.ContainsKey(index) && step is PutOperation put && NewLease.Is(put.Lease);
            var (text, isRefused) = One(index, isBound ? (PutOperation)step with { Lease = new(index) } : step);
            if (isRefused)
            {
                return (text, true);
            }

            results.Add(text);
        }

        return ($"{(holds ? "then" : "else")} {string.Join(", ", results)}", false);
    }

    // Those that the clients ask for.
    private static bool Holds(Compare compare, DumbEntry? present) => (compare.Target, compare.Relation) switch
    {
        (CompareTarget.Version, CompareRelation.Equal) => (present?.Version ?? 0) == compare.Number,
        (CompareTarget.CreateRevision, CompareRelation.Equal) => (present?.Create ?? 0) == compare.Number,
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    private (string Text, bool IsRefused) One(ulong index, WriteOperation operation)
    {
        var key = Text(operation.Key);
        var present = Entries.GetValueOrDefault(key);
        switch (operation)
        {
            case GetOperation:
                return (present?.ToString() ?? "-", false);
            case DeleteOperation:
                Change(key, null);
                return ("-", false);
            case PutOperation put when !put.Lease.IsNone && !Leases.ContainsKey(put.Lease.Value):
                return (nameof(RejectionReason.LeaseNotFound), true);
            case PutOperation put:
                return Set(Text(put.Value), put.Lease.Value);
            case CompareAndSetOperation set when present?.Value != (set.Expected is { } expected ? Text(expected) : null):
                return (nameof(RejectionReason.PreconditionFailed), true);
            case CompareAndSetOperation set:
                return Set(Text(set.Value), 0);
            case AddOperation when !long.TryParse(present?.Value ?? "0", CultureInfo.InvariantCulture, out _):
                return (nameof(RejectionReason.NotAnInteger), true);
            case AddOperation add:
                var sum = Text(long.Parse(present?.Value ?? "0", CultureInfo.InvariantCulture) + add.Delta);
                Set(sum, present?.Lease ?? 0);
                return (sum, false);
            case FenceOperation fence:
                Guards[fence.Name] = index;
                return (Text((long)index), false);
            case GrantLeaseOperation grant:
                Leases[index] = (grant.Ttl, index);
                return ("-", false);
            case KeepAliveOperation keep:
                var known = keep.Leases.Where(lease => Leases.ContainsKey(lease.Value)).ToArray();
                Array.ForEach(known, lease => Leases[lease.Value] = (Leases[lease.Value].Ttl, index));
                return ($"lost {string.Join(' ', keep.Leases.Except(known))}", false);
            case RevokeLeaseOperation revoke when !Leases.ContainsKey(revoke.Lease.Value):
                return (nameof(RejectionReason.LeaseNotFound), true);
            case RevokeLeaseOperation revoke:
                End(revoke.Lease.Value);
                return ("-", false);
            default:
                throw new System.Diagnostics.UnreachableException();
        }

        // Versions count revisions: what one entry writes several times it has written once.
        (string, bool) Set(string value, ulong lease)
        {
            var version = (present?.Version ?? 0) + (present?.Modify == index ? 0UL : 1UL);
            Change(key, new(value, present?.Create ?? index, index, version, lease));
            return ("-", false);
        }
    }

    private void End(ulong lease)
    {
        foreach (var key in Entries.Where(entry => entry.Value.Lease == lease).Select(static entry => entry.Key).ToArray())
        {
            Change(key, null);
        }

        Leases.Remove(lease);
    }

    private void Change(string key, DumbEntry? after)
    {
        if (!touched.Exists(one => one.Key == key))
        {
            touched.Add((key, Entries.GetValueOrDefault(key)));
        }

        Put(key, after);
    }

    private void Put(string key, DumbEntry? entry)
    {
        if (entry is null)
        {
            Entries.Remove(key);
        }
        else
        {
            Entries[key] = entry;
        }
    }

    private void TellChanges(ulong index)
    {
        foreach (var (key, before) in touched)
        {
            if (Entries.GetValueOrDefault(key) is var after && (before ?? after) is not null)
            {
                Changes.Add(new(index, key, after));
            }
        }

        touched.Clear();
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
