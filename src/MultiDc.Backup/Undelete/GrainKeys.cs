using System.Security.Cryptography;
using System.Text;
using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.Backup.Undelete;

/// <summary>A grain of an application, with its id as it appears in keys.</summary>
internal readonly record struct StoredGrain(string Application, string Id)
{
    public string StatePrefix => $"{Application}/state/{{{Id}}}/";

    public static StoredGrain Of(OrleansKey key) => new(key.Application, key.Grain);

    public static StoredGrain Of(BackupEntry entry) => Of(OrleansKey.Of(entry));

    /// <summary>The type of its key, as far as that is known.</summary>
    public GrainKeyType KeyType { get; init; }

    /// <summary>The same grain, for a message.</summary>
    public StoredGrain Typed(GrainKeyTypes recorded) =>
        this with { KeyType = recorded.TypeOf(GrainType.Create(Uri.UnescapeDataString(Id.Split('/')[0]))) ?? GrainKeyType.String };

    public override string ToString()
    {
        var written = GrainId.TryParse(Id, out var grain) ? Encoding.UTF8.GetString(GrainKeyTypes.Format(grain, KeyType)) : Id;
        return $"grain {Shown.Quoted(written)} of {Shown.Quoted(Application)}";
    }
}

/// <summary>Reads and writes the few keys of single grains in a live keyspace.</summary>
internal sealed class GrainKeys(BackupWork work, string keyspace)
{
    private readonly MultiDcKeyspace live =
        work.Client.Keyspace(keyspace).WithTimeout(work.Timeout).WithReadLevel(ReadLevel.Linearizable);

    /// <summary>Identifies a state and its value. A large state has the hash of its parts in its own value.</summary>
    public static string? FingerprintOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        OrleansKey.Of(key, value).Kind == OrleansKeyKind.State && LargeGrainState.StateOf(key) is null
            ? $"{Encoding.UTF8.GetString(key)} {Convert.ToBase64String(SHA256.HashData(value))}"
            : null;

    /// <summary>Null if the user may not read them.</summary>
    /// <exception cref="BackupException">The keyspace does not answer.</exception>
    public async Task<List<KeyValueEntry>?> TryScanAsync(string prefix, int limit, CancellationToken cancellationToken)
    {
        try
        {
            return await live.ScanPagedAsync(prefix, cancellationToken).Take(limit).ToListAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (MultiDcRejectedException refusal) when (refusal.Reason == RejectionReason.AccessDenied)
        {
            return null;
        }
        catch (MultiDcException failure)
        {
            throw Explain(failure);
        }
    }

    /// <summary>Applies an operation if its key is as it was read. Returns null if the user may not write it.</summary>
    /// <exception cref="BackupException">The write has failed, or its outcome is unknown.</exception>
    public async Task<bool?> TryWriteAsync(WriteOperation operation, KeyValueEntry? read, CancellationToken cancellationToken)
    {
        var isUnchanged = Compare.ModifyRevision(operation.Key, CompareRelation.Equal, read?.ModifyRevision ?? default);
        WriteOperation[] steps = DeadlineMarks.For(operation) is { } mark ? [operation, mark] : [operation];
        try
        {
            return (await live.BatchAsync([isUnchanged], steps, cancellationToken).ConfigureAwait(false)).Succeeded;
        }
        catch (MultiDcRejectedException refusal) when (refusal.Reason == RejectionReason.AccessDenied)
        {
            return null;
        }
        catch (MultiDcException failure)
        {
            throw Explain(failure);
        }
    }

    /// <exception cref="BackupException">The write has failed, or its outcome is unknown.</exception>
    public async Task DeleteAsync(byte[] key, CancellationToken cancellationToken)
    {
        try
        {
            await live.BatchAsync([new DeleteOperation(key)], cancellationToken).ConfigureAwait(false);
        }
        catch (MultiDcException failure)
        {
            throw Explain(failure);
        }
    }

    private BackupException Explain(MultiDcException failure) => failure switch
    {
        MultiDcRejectedException refusal => BackupProblem.Of(keyspace, refusal.Reason, refusal.Message),
        _ => new(BackupError.UnknownOutcome, failure.Message, failure),
    };
}
