using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// The operations in a command. The number of bytes is in parentheses. Each operation begins with its key. Then follows:
/// <code>
/// add, max        the number (8)
/// append          the value
/// put with lease  the lease (8), the value
/// patch           the lease (8), the base revision (8), the result's length (4) and hash (8), the delta with its length
/// grant           the time to live in milliseconds (8)
/// grant to a user the same, 1 if his share is limited or else 0 (1), his name with its length
/// keep-alive      the number of leases (4), each lease (8)
/// revocation      the lease (8)
/// fence           the guard's name, with its length
/// batch           the comparisons, the operations of both branches; each list begins with its length (4)
/// batch, lease    a batch, and then its grant as in a batch
/// batch, indexes  a batch, the number of indexes that it maintains (4), each index
/// track           the step (1), the generation (8), the index
/// </code>
/// A comparison is key, target (1), relation (1), value, number (8). An operation in a batch is its kind (1), and then the same as in a
/// command. An index is its prefix, the prefix of its state keys and their suffix, each with its length.
/// </summary>
internal static partial class KeyValueCommandCodec
{
    private static Kind KindOf(WriteOperation operation) => operation switch
    {
        PutOperation put => put.Lease.IsNone ? Kind.Put : Kind.PutWithLease,
        PatchOperation => Kind.Patch,
        DeleteOperation => Kind.Delete,
        DeletePrefixOperation => Kind.DeletePrefix,
        CompareAndSetOperation => Kind.CompareAndSet,
        AddOperation => Kind.Add,
        AppendOperation => Kind.Append,
        MaxOperation => Kind.Max,
        BatchOperation { Maintains: not null } => Kind.BatchWithIndexes,
        TrackOperation => Kind.Track,
        BatchOperation batch => batch.Grant is null ? Kind.Batch : Kind.BatchWithLease,
        GetOperation => Kind.Get,
        ForgetGuardOperation => Kind.ForgetGuard,
        GrantLeaseOperation grant => grant.Owner is null ? Kind.GrantLease : Kind.GrantOwnedLease,
        KeepAliveOperation => Kind.KeepAlive,
        RevokeLeaseOperation => Kind.RevokeLease,
        FenceOperation => Kind.Fence,
        PrepareOperation => Kind.Prepare,
        FinishOperation => Kind.Finish,
        AskOperation => Kind.Ask,
        DecideOperation => Kind.Decide,
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    private static void WriteGuard(ArrayBufferWriter<byte> writer, Guard? guard)
    {
        writer.WriteBytes(guard is null ? (ReadOnlyMemory<byte>?)null : Encoding.UTF8.GetBytes(guard.Name));
        if (guard is not null)
        {
            writer.WriteUInt64(guard.Token);
        }
    }

    private static Guard? ReadGuard(ref ReadOnlyMemory<byte> rest) =>
        FieldBytes.ReadBytes(ref rest) is { } name ? new(Encoding.UTF8.GetString(name.Span), FieldBytes.ReadUInt64(ref rest)) : null;

    private static void WriteOperation(ArrayBufferWriter<byte> writer, WriteOperation operation)
    {
        writer.WriteBytes(operation.Key);
        switch (operation)
        {
            case PutOperation put:
                if (!put.Lease.IsNone)
                {
                    writer.WriteUInt64(put.Lease.Value);
                }

                writer.WriteBytes(put.Value);
                break;
            case PatchOperation patch:
                writer.WriteUInt64(patch.Lease.Value);
                writer.WriteUInt64(patch.Base.Value);
                writer.WriteInt32(patch.Length);
                writer.WriteUInt64(patch.Hash);
                writer.WriteBytes(patch.Delta);
                break;
            case GrantLeaseOperation grant:
                writer.WriteUInt64((ulong)grant.Ttl.TotalMilliseconds);
                if (grant.Owner is { } owner)
                {
                    writer.WriteByte(owner.IsLimited ? (byte)1 : (byte)0);
                    writer.WriteBytes(Encoding.UTF8.GetBytes(owner.Name));
                }

                break;
            case KeepAliveOperation keep:
                writer.WriteInt32(keep.Leases.Length);
                foreach (var lease in keep.Leases)
                {
                    writer.WriteUInt64(lease.Value);
                }

                break;
            case RevokeLeaseOperation revoke:
                writer.WriteUInt64(revoke.Lease.Value);
                break;
            case FenceOperation fence:
                writer.WriteBytes(Encoding.UTF8.GetBytes(fence.Name));
                break;
            case CompareAndSetOperation set:
                writer.WriteBytes(set.Expected);
                writer.WriteBytes(set.Value);
                break;
            case AddOperation add:
                writer.WriteUInt64((ulong)add.Delta);
                break;
            case AppendOperation append:
                writer.WriteBytes(append.Value);
                break;
            case MaxOperation max:
                writer.WriteUInt64((ulong)max.Number);
                break;
            case TransactionStep step:
                WriteStep(writer, step);
                break;
            case BatchOperation batch:
                writer.WriteInt32(batch.If.Length);
                foreach (var compare in batch.If)
                {
                    writer.WriteBytes(compare.Key);
                    writer.WriteByte((byte)compare.Target);
                    writer.WriteByte((byte)compare.Relation);
                    writer.WriteBytes(compare.Value);
                    writer.WriteUInt64(compare.Number);
                }

                WriteSteps(writer, batch.Then);
                WriteSteps(writer, batch.Else);
                if (batch.Grant is { } granted)
                {
                    writer.WriteByte((byte)KindOf(granted));
                    WriteOperation(writer, granted);
                }

                if (batch.Maintains is { } indexes)
                {
                    WriteIndexes(writer, indexes);
                }

                break;
            case TrackOperation track:
                WriteTrack(writer, track);
                break;
        }
    }

    private static void WriteSteps(ArrayBufferWriter<byte> writer, ImmutableArray<WriteOperation> steps)
    {
        writer.WriteInt32(steps.Length);
        foreach (var step in steps)
        {
            writer.WriteByte((byte)KindOf(step));
            WriteOperation(writer, step);
        }
    }

    private static WriteOperation ReadOperation(Kind kind, ref ReadOnlyMemory<byte> rest)
    {
        var key = FieldBytes.ReadPresentBytes(ref rest, "the key of a write");
        return kind switch
        {
            Kind.Put => new PutOperation(key, FieldBytes.ReadPresentBytes(ref rest, "the value of a put")),
            Kind.Delete => new DeleteOperation(key),
            Kind.CompareAndSet => new CompareAndSetOperation(key, FieldBytes.ReadBytes(ref rest), FieldBytes.ReadPresentBytes(ref rest, "the value of a compare-and-set")),
            Kind.Add => new AddOperation(key, (long)FieldBytes.ReadUInt64(ref rest)),
            Kind.Append => new AppendOperation(key, FieldBytes.ReadPresentBytes(ref rest, "the value of an append")),
            Kind.Max => new MaxOperation(key, (long)FieldBytes.ReadUInt64(ref rest)),
            Kind.Batch => new BatchOperation(key, ReadCompares(ref rest), ReadSteps(ref rest), ReadSteps(ref rest)),
            Kind.BatchWithLease =>
                new BatchOperation(key, ReadCompares(ref rest), ReadSteps(ref rest), ReadSteps(ref rest)) { Grant = ReadGrant(ref rest) },
            Kind.BatchWithIndexes => new BatchOperation(key, ReadCompares(ref rest), ReadSteps(ref rest), ReadSteps(ref rest))
            {
                Maintains = ReadIndexes(ref rest),
            },
            Kind.Track => ReadTrack(key, ref rest),
            Kind.Get => new GetOperation(key),
            Kind.ForgetGuard => new ForgetGuardOperation(key),
            Kind.PutWithLease => PutWithLease(FieldBytes.ReadUInt64(ref rest), FieldBytes.ReadPresentBytes(ref rest, "the value of a put")),
            Kind.GrantLease => new GrantLeaseOperation(key, ReadTtl(ref rest)),
            Kind.GrantOwnedLease => new GrantLeaseOperation(key, ReadTtl(ref rest)) { Owner = ReadOwner(ref rest) },
            Kind.KeepAlive => new KeepAliveOperation(key, ReadLeases(ref rest)),
            Kind.RevokeLease => new RevokeLeaseOperation(key, new(FieldBytes.ReadUInt64(ref rest))),
            Kind.Fence => new FenceOperation(key, Encoding.UTF8.GetString(FieldBytes.ReadPresentBytes(ref rest, "the name of a fence").Span)),
            >= Kind.Prepare and <= Kind.Decide when key.IsEmpty => ReadStep(kind, ref rest),
            _ => throw new FormatException($"a command of unknown kind {(byte)kind}"),
        };

        PutOperation PutWithLease(ulong lease, ReadOnlyMemory<byte> value) =>
            lease == 0 ? throw new FormatException("a put with no lease") : new(key, value) { Lease = new(lease) };
    }

    private static GrantLeaseOperation ReadGrant(ref ReadOnlyMemory<byte> rest)
    {
        var kind = (Kind)FieldBytes.ReadByte(ref rest);
        return kind is Kind.GrantLease or Kind.GrantOwnedLease
            ? (GrantLeaseOperation)ReadOperation(kind, ref rest)
            : throw new FormatException($"a batch's grant of kind {(byte)kind}");
    }

    private static TimeSpan ReadTtl(ref ReadOnlyMemory<byte> rest) => FieldBytes.ReadUInt64(ref rest) is var milliseconds && milliseconds <= LeaseLimits.MaxTtl.TotalMilliseconds
        ? TimeSpan.FromMilliseconds(milliseconds)
        : throw new FormatException($"a lease of {milliseconds} ms");

    private static LeaseOwner ReadOwner(ref ReadOnlyMemory<byte> rest)
    {
        var isLimited = FieldBytes.ReadByte(ref rest);
        var name = StateRows.DecodeOwner(FieldBytes.ReadPresentBytes(ref rest, "the owner of a lease").Span);
        return isLimited <= 1 ? new(name, isLimited == 1) : throw new FormatException($"a lease's owner of kind {isLimited}");
    }

    private static ImmutableArray<LeaseId> ReadLeases(ref ReadOnlyMemory<byte> rest)
    {
        var leases = ImmutableArray.CreateBuilder<LeaseId>(FieldBytes.ReadCount(ref rest));
        while (leases.Count < leases.Capacity)
        {
            leases.Add(new(FieldBytes.ReadUInt64(ref rest)));
        }

        return leases.MoveToImmutable();
    }

    private static void WriteExpiry(ArrayBufferWriter<byte> writer, ExpireLeasesCommand expire)
    {
        writer.WriteByte(LatestVersion);
        writer.WriteByte((byte)Kind.ExpireLeases);
        writer.WriteInt32(expire.Leases.Length);
        foreach (var (lease, renewedAt) in expire.Leases)
        {
            writer.WriteUInt64(lease.Value);
            writer.WriteUInt64(renewedAt.Value);
        }
    }

    private static ExpireLeasesCommand ReadExpiry(ref ReadOnlyMemory<byte> rest)
    {
        var leases = ImmutableArray.CreateBuilder<(LeaseId, LogIndex)>(FieldBytes.ReadCount(ref rest));
        while (leases.Count < leases.Capacity)
        {
            leases.Add((new(FieldBytes.ReadUInt64(ref rest)), new(FieldBytes.ReadUInt64(ref rest))));
        }

        return rest.IsEmpty ? new(leases.MoveToImmutable()) : throw new FormatException($"{rest.Length} bytes after a command");
    }

    private static ImmutableArray<Compare> ReadCompares(ref ReadOnlyMemory<byte> rest)
    {
        var compares = ImmutableArray.CreateBuilder<Compare>(FieldBytes.ReadCount(ref rest));
        while (compares.Count < compares.Capacity)
        {
            var key = FieldBytes.ReadPresentBytes(ref rest, "the key of a comparison");
            var (target, relation) = ((CompareTarget)FieldBytes.ReadByte(ref rest), (CompareRelation)FieldBytes.ReadByte(ref rest));
            var compare = new Compare(key, target, relation, FieldBytes.ReadPresentBytes(ref rest, "the value of a comparison"), FieldBytes.ReadUInt64(ref rest));
            compares.Add(Enum.IsDefined(target) && Enum.IsDefined(relation) ? compare : throw new FormatException($"a comparison of {target} as {relation}"));
        }

        return compares.MoveToImmutable();
    }

    private static ImmutableArray<WriteOperation> ReadSteps(ref ReadOnlyMemory<byte> rest)
    {
        var steps = ImmutableArray.CreateBuilder<WriteOperation>(FieldBytes.ReadCount(ref rest));
        while (steps.Count < steps.Capacity)
        {
            var kind = (Kind)FieldBytes.ReadByte(ref rest);
            steps.Add(kind switch
            {
                Kind.Put or Kind.PutWithLease or Kind.Delete or Kind.Add or Kind.Append or Kind.Max or Kind.Get or Kind.Fence =>
                    ReadOperation(kind, ref rest),
                Kind.DeletePrefix => new DeletePrefixOperation(FieldBytes.ReadPresentBytes(ref rest, "a prefix")),
                Kind.Patch => ReadPatch(ref rest),
                _ => throw new FormatException($"an operation of kind {(byte)kind} in a batch"),
            });
        }

        return steps.MoveToImmutable();
    }

    private static PatchOperation ReadPatch(ref ReadOnlyMemory<byte> rest)
    {
        var key = FieldBytes.ReadPresentBytes(ref rest, "the key of a patch");
        var lease = new LeaseId(FieldBytes.ReadUInt64(ref rest));
        var revision = new Revision(FieldBytes.ReadUInt64(ref rest));
        var length = FieldBytes.ReadInt32(ref rest);
        var hash = FieldBytes.ReadUInt64(ref rest);
        return new(key, revision, length, hash, FieldBytes.ReadPresentBytes(ref rest, "the delta of a patch")) { Lease = lease };
    }
}
