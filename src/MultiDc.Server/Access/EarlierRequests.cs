using System.Collections.Immutable;
using System.Text;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Access;

/// <summary>
/// Recognizes what silos of release 0.1.0 request from the ring's shard. They write a record only after they have read it, and only if it
/// has not changed since. So a write shows by itself whether the new record follows from the old one. Pure.
/// </summary>
internal static class EarlierRequests
{
    private const int IdBytes = 16;

    /// <summary>True if such a silo makes this request.</summary>
    /// <param name="method">The method of <see cref="IReplicaGrain"/>.</param>
    /// <param name="request">Its argument.</param>
    public static bool Has(string method, object? request) => (method, request) switch
    {
        (nameof(IReplicaGrain.OpenSessionAsync) or nameof(IReplicaGrain.ReadAsync) or nameof(IReplicaGrain.ReadManyAsync), _) => true,
        (nameof(IReplicaGrain.WriteAsync), WriteRequest write) => Has(write.Operation),
        (nameof(IReplicaGrain.WriteManyAsync), WriteManyRequest { Writes: { } writes }) => writes.All(static write => Has(write.Operation)),
        _ => false,
    };

    private static bool Has(WriteOperation? operation)
    {
        try
        {
            return operation switch
            {
                CompareAndSetOperation { Guard: null } write => Follows(write.Key, write.Expected, write.Value),
                BatchOperation { Guard: null, If: [var first, ..], Then: [PutOperation { Guard: null, Lease.Value: 0 } put],
                    Else.IsDefaultOrEmpty: true } when first.Key.Span.SequenceEqual(put.Key.Span) =>
                    first is { Target: CompareTarget.Version, Relation: CompareRelation.Equal, Number: 0 }
                        ? Follows(put.Key, null, put.Value)
                    : first is { Target: CompareTarget.Value, Relation: CompareRelation.Equal } && Follows(put.Key, first.Value, put.Value),
                _ => false,
            };
        }
        catch (FormatException)
        {
            // One of the two records is not readable.
            return false;
        }
    }

    // The records are those of RingGrain and ReplicaHomes.
    private static bool Follows(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? before, ReadOnlyMemory<byte> after)
    {
        var name = Encoding.UTF8.GetString(key.Span);
        var (kind, of) = name.IndexOf('/', StringComparison.Ordinal) is >= 0 and var slash ? (name[..slash], name[(slash + 1)..])
            : (name, "");
        return (kind, of) switch
        {
            ("ring", "") => Follows(before is { } ring ? RingSnapshotJson.Deserialize(ring.Span) : RingSnapshot.Empty,
                RingSnapshotJson.Deserialize(after.Span)),
            ("home", _) => ReplicaAddress.TryParse(of, out _)
                && ReplicaHome.Deserialize(after).Generation == (before is { } home ? ReplicaHome.Deserialize(home).Generation + 1 : 0),
            ("silo", not "") => after.Length == IdBytes,
            ("owner", _) => Guid.TryParse(of, out _) && after.Length > 0,
            ("retired", _) => Guid.TryParse(of, out _) && before is null && after.Length == IdBytes,
            _ => false,
        };
    }

    // The version must have grown by one for each change: the members of one datacenter, and each keyspace that is new, altered or dropped.
    private static bool Follows(RingSnapshot before, RingSnapshot after)
    {
        var changedDatacenters = MembersOf(before).Except(MembersOf(after)).Concat(MembersOf(after).Except(MembersOf(before)))
            .Select(static member => member.Datacenter).Distinct().Count();
        var dropped = before.Keyspaces.Count(keyspace => !after.TryGetGroup(keyspace.Group, out _));
        var others = after.Keyspaces.Where(keyspace => !before.Keyspaces.Contains(keyspace)).ToImmutableArray();
        return changedDatacenters <= 1 && dropped <= 1
            && after.Version.Value - before.Version.Value == (ulong)(changedDatacenters + dropped + others.Length)
                && after.Version.Value > before.Version.Value
            && after.AddedDatacenters.SequenceEqual(before.AddedDatacenters)
            && after.DroppedKeyspaces.SequenceEqual(before.DroppedKeyspaces)
            && after.LastDrop == (dropped > 0 ? after.Version : before.LastDrop)
            && after.Keyspaces.Select(static keyspace => keyspace.Name).SequenceEqual(
                after.Keyspaces.Select(static keyspace => keyspace.Name).Distinct().Order(StringComparer.Ordinal))
            && others.All(IsPossible);

        bool IsPossible(KeyspaceDescriptor keyspace) => keyspace.DescribeProblem() is null && !Names.IsSystemKeyspace(keyspace.Name)
            && !keyspace.HasRegisters
            && (before.TryGetGroup(keyspace.Group, out var altered) ? altered.DescribeOther(keyspace) is null
                : before.LastDrop.Value == 0 ? keyspace.Incarnation == 0
                : keyspace.Incarnation > before.Version.Value && keyspace.Incarnation <= after.Version.Value);
    }

    // Silos of 0.1.0 leave the protocol out.
    private static IEnumerable<RingMember> MembersOf(RingSnapshot ring) =>
        ring.Members.Select(static member => member with { Protocol = 0 });
}
