using System.Buffers;
using Npgsql;

namespace MultiDc.Storage.Postgres;

/// <summary>
/// The statement that commits a batch (multidc.commit_batch), prepared once for each connection. It contains all its data and commits by
/// itself. So a client that stops while it sends holds no lock in the database.
/// </summary>
internal sealed class BatchStatement : IDisposable
{
    // If the key of an added record has one already, the statement writes nothing, and its commit would not wait for the standby. But the
    // standby may not have the existing record yet. So the statement also writes this message, and its commit always waits.
    private const string Durable = "CASE WHEN $11 THEN pg_logical_emit_message(true, 'multidc', '') END";

    // An opening writes back the generation that it has read. The former owner may have installed a snapshot since, in the same epoch.
    // The statement's own view is older than the lock, but FOR UPDATE returns the newest rows.
    private const string InstalledSince = """
        CASE WHEN multidc.lock_epochs(true)::text IS NOT NULL THEN (
            SELECT array_agg(ARRAY[slot::bigint, r.epoch]) FILTER (WHERE r.generation > u.generation)
            FROM (SELECT slot, epoch, generation FROM multidc.replica WHERE slot = ANY($19) FOR UPDATE) r
            JOIN unnest($19, $21) AS u(slot, generation) USING (slot)) END
        """;

    private static readonly string Call = $"multidc.commit_batch({string.Join(',', Enumerable.Range(1, 33).Select(static i => $"${i}"))})";
    private static readonly string WritingSql = $"SELECT {Call}, {ServerDurability.Sql}, {Durable}";
    private static readonly string RaisingSql = $"SELECT coalesce({InstalledSince}, {Call}), {ServerDurability.Sql}, {Durable}";

    private readonly NpgsqlCommand command;
    private readonly CommitWitness witness;
    private readonly ServerDurability durability;
    private readonly ArrayBufferWriter<byte> scratch = new();
    private readonly NpgsqlParameter<bool> raising = new();
    private readonly NpgsqlParameter<bool> others = new();
    private readonly NpgsqlParameter<int[]>[] ints = Arrays<int>(11);
    private readonly NpgsqlParameter<long[]>[] longs = Arrays<long>(7);
    private readonly NpgsqlParameter<ReadOnlyMemory<byte>[]>[] bytes = Arrays<ReadOnlyMemory<byte>>(10);
    private readonly NpgsqlParameter<string[]>[] texts = Arrays<string>(3);

    public BatchStatement(NpgsqlConnection connection, ServerDurability durability)
    {
        this.durability = durability;
        witness = new CommitWitness(connection);
        command = new NpgsqlCommand(WritingSql, connection);
        NpgsqlParameter[] inOrder =
        [
            raising,
            ints[0], longs[0], // g
            ints[1], longs[1], // j
            ints[2], longs[2], bytes[0], // e
            ints[3], bytes[1], // h
            others,
            ints[4], longs[3], // t
            ints[5], longs[4], // c
            ints[6], longs[5], bytes[2], // s
            ints[7], longs[6], ints[8], bytes[3], // r
            ints[9], ints[10], bytes[4], // a
            texts[0], bytes[5], bytes[6], bytes[7], // n
            texts[1], bytes[8], // k
            texts[2], bytes[9], // w
        ];
        command.Parameters.AddRange(inOrder);
    }

    public void Prepare() => command.Prepare();

    /// <summary>
    /// Commits a batch. If some of its replicas are fenced or have a newer generation, writes nothing, and returns their slots and current
    /// epochs. Otherwise returns null.
    /// </summary>
    public long[,]? Execute(CommitBatch batch)
    {
        Fill(batch);
        var sql = raising.TypedValue ? RaisingSql : WritingSql;
        if (command.CommandText != sql)
        {
            // The connection keeps both prepared.
            command.CommandText = sql;
            Prepare();
        }

        long[,]? fenced;
        string settings;
        using (var reader = command.ExecuteReader())
        {
            reader.Read();
            fenced = reader.IsDBNull(0) ? null : (long[,])reader[0];
            settings = reader.GetString(1);
        }

        witness.RequireDurable();
        durability.Accept(settings);
        return fenced;
    }

    public void Dispose()
    {
        witness.Dispose();
        command.Dispose();
    }

    private void Fill(CommitBatch batch)
    {
        var all = batch.Changes;
        var joining = all.Where(static of => of.Entries.Count > 0).ToArray();
        raising.TypedValue = all.Any(static of => of.NewEpoch is not null);
        Set(0, 0, all, static of => (long)of.Epoch);
        Set(1, 1, joining, static of => (long)of.FirstIndex - 1);
        FillEntries(joining);
        var voting = all.Where(static of => of.HardState is not null).ToArray();
        ints[3].TypedValue = Slots(voting);
        bytes[1].TypedValue = [.. voting.Select(of => Encode(of.HardState!.Value))];

        var truncated = all.Where(static of => of.DeleteFrom is not null).ToArray();
        var compacted = all.Where(static of => of.DeleteTo is not null).ToArray();
        var moved = all.Where(static of => of.Start is not null).ToArray();
        var recorded = all.Where(static of => of.ChangesRecord).ToArray();
        var installed = all.Where(static of => of.Installed is not null).ToArray();
        var ofReplicas = truncated.Length + compacted.Length + moved.Length + recorded.Length;
        others.TypedValue = ofReplicas + batch.Foundings.Count + batch.Records.Count + batch.Replacements.Count > 0;
        Set(4, 3, truncated, static of => (long)of.DeleteFrom!.Value);
        Set(5, 4, compacted, static of => (long)of.DeleteTo!.Value);
        Set(6, 5, moved, static of => (long)of.Start!.LastIncluded.Index.Value);
        bytes[2].TypedValue = [.. moved.Select(of => Encode(of.Start!))];
        Set(7, 6, recorded, static of => (long)(of.NewEpoch ?? of.Epoch));
        ints[8].TypedValue = [.. recorded.Select(static of => of.Generation)];
        bytes[3].TypedValue = [.. recorded.Select(static of => Encode(of.NewEpoch ?? of.Epoch, of.Generation))];
        ints[9].TypedValue = Slots(installed);
        ints[10].TypedValue = [.. installed.Select(static of => of.Generation)];
        bytes[4].TypedValue = [.. installed.Select(static of => (ReadOnlyMemory<byte>)StoreRecords.EncodeApplied(of.Installed!.Index))];
        texts[0].TypedValue = [.. batch.Foundings.Keys];
        bytes[5].TypedValue = [.. batch.Foundings.Select(static _ => Encode(0, 1))];
        bytes[6].TypedValue = [.. batch.Foundings.Select(_ => Encode(default(HardState)))];
        bytes[7].TypedValue =
            [.. batch.Foundings.Values.Select(founding => Encode(new SnapshotMetadata(EntryId.Zero, founding.Configuration)))];
        texts[1].TypedValue = [.. batch.Records.Keys];
        bytes[8].TypedValue = [.. batch.Records.Values.Select(static value => (ReadOnlyMemory<byte>)StoreRecords.EncodeRecord(value))];
        texts[2].TypedValue = [.. batch.Replacements.Keys];
        bytes[9].TypedValue = [.. batch.Replacements.Values.Select(static value => (ReadOnlyMemory<byte>)StoreRecords.EncodeRecord(value))];
    }

    private void FillEntries(ReplicaChanges[] joining)
    {
        var count = joining.Sum(static of => of.Entries.Count);
        var (slots, indexes, entries) = (new int[count], new long[count], new ReadOnlyMemory<byte>[count]);
        var next = 0;
        foreach (var of in joining)
        {
            for (var i = 0; i < of.Entries.Count; i++, next++)
            {
                (slots[next], indexes[next], entries[next]) = (of.Slot.Number, (long)of.FirstIndex + i, of.Entries[i]);
            }
        }

        (ints[2].TypedValue, longs[2].TypedValue, bytes[0].TypedValue) = (slots, indexes, entries);
    }

    private void Set(int slots, int values, IReadOnlyCollection<ReplicaChanges> of, Func<ReplicaChanges, long> value)
    {
        ints[slots].TypedValue = Slots(of);
        longs[values].TypedValue = [.. of.Select(value)];
    }

    private static NpgsqlParameter<T[]>[] Arrays<T>(int count) =>
        [.. Enumerable.Range(0, count).Select(static _ => new NpgsqlParameter<T[]> { TypedValue = [] })];

    private static int[] Slots(IReadOnlyCollection<ReplicaChanges> of) => [.. of.Select(static each => each.Slot.Number)];

    private ReadOnlyMemory<byte> Encode(HardState hardState)
    {
        scratch.ResetWrittenCount();
        HardStateCodec.Encode(hardState, scratch);
        return scratch.WrittenSpan.ToArray();
    }

    private ReadOnlyMemory<byte> Encode(SnapshotMetadata snapshot)
    {
        scratch.ResetWrittenCount();
        SnapshotMetadataCodec.Encode(snapshot, scratch);
        return scratch.WrittenSpan.ToArray();
    }

    private static ReadOnlyMemory<byte> Encode(ulong epoch, int generation) =>
        StoreRecords.EncodeReplica(new ReplicaRecord(epoch, (uint)generation));
}
