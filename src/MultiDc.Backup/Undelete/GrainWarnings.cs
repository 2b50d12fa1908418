using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace MultiDc.Backup.Undelete;

/// <summary>Names what a partial restore cannot make consistent with the grain states that it brings back.</summary>
internal sealed class GrainWarnings(BackupWork work, BackupManifest manifest, KeyspaceBackup backup, string keyspace, bool isDryRun)
{
    // A dry run names everything.
    private const int MaxNamed = 100;

    private readonly ConcurrentDictionary<string, GrainKeyTypes> keyTypes = new();
    private int count;

    public void Add(string warning)
    {
        var number = Interlocked.Increment(ref count);
        if (isDryRun || number <= MaxNamed)
        {
            work.Progress.Notice($"{keyspace}: warning: {warning}");
        }
    }

    public void End()
    {
        if (!isDryRun && count > MaxNamed)
        {
            work.Progress.Notice($"{keyspace}: {Counted.Of(count - MaxNamed, "more warning")} about grains, which are not shown");
        }
    }

    /// <summary>Orleans' record of a transactional state has this member in JSON, and this name in the binary format.</summary>
    public void AddIfTransactional(BackupEntry state)
    {
        var value = state.Value!.Value.Span;
        if (OrleansKey.Of(state) is { Kind: OrleansKeyKind.State } key
            && (value.IndexOf("\"CommittedSequenceId\""u8) >= 0 || value.IndexOf("TransactionalStateRecord"u8) >= 0))
        {
            Add($"{Typed(StoredGrain.Of(key))} has transactional state. The other grains of its later transactions keep their changes");
        }
    }

    /// <summary>Names what stays as it is although these grains return to an earlier state.</summary>
    /// <exception cref="BackupDamagedException">A part is damaged.</exception>
    public Task AddForRestoredAsync(string application, IReadOnlySet<string> grains, CancellationToken cancellationToken)
    {
        string[] areas = [$"{application}/state/", $"{application}/reminders/"];
        foreach (var other in manifest.Keyspaces.Where(one => one != backup))
        {
            var keys = areas.SelectMany(area => MissingKeysRequest.Read(work.Folder, other, area)).Select(OrleansKey.Of);
            foreach (var grain in keys.Where(key => grains.Contains(key.Grain)).Select(StoredGrain.Of).Distinct())
            {
                Add($"{Typed(grain)} also has states or reminders in keyspace {Shown.Quoted(other.Settings.Name)}. "
                    + "Restore them separately");
            }
        }

        return AddForStreamsAsync(application, grains, cancellationToken);
    }

    private async Task AddForStreamsAsync(string application, IReadOnlySet<string> grains, CancellationToken cancellationToken)
    {
        var hasStreams = false;
        var stream = "";
        foreach (var entry in MissingKeysRequest.Read(work.Folder, backup, $"{application}/streams/heads/"))
        {
            hasStreams = true;
            if (OrleansKey.Of(entry).Kind != OrleansKeyKind.Subscription)
            {
                stream = TextAt(entry, "stream") ?? "";
            }
            else if (ConsumerOf(entry) is { } consumer && grains.Contains(consumer))
            {
                Add($"{Typed(new(application, consumer))} does not get the events of stream {Shown.Quoted(stream)} again that it has "
                    + "handled since the backup");
            }
        }

        var outboxes = MissingKeysRequest.Read(work.Folder, backup, $"{application}/streams/outbox/").Select(OrleansKey.Of);
        foreach (var grain in outboxes.Where(key => grains.Contains(key.Grain)).Select(StoredGrain.Of).Distinct())
        {
            hasStreams = true;
            Add($"{Typed(grain)} had events in its outbox. They are not published again");
        }

        // An implicit subscription exists only while its stream has events, so the backup need not name every consumer.
        var live = new GrainKeys(work, keyspace);
        if (hasStreams || await live.TryScanAsync($"{application}/streams/", 1, cancellationToken).ConfigureAwait(false) is [_])
        {
            work.Progress.Notice($"{keyspace}: warning: {Shown.Quoted(application)} uses streams, which are not rolled back. Events that "
                + "the restored grains have handled since the backup are not delivered again, and those that they have published stay "
                + $"published. {StreamEntries.Advice}");
        }
    }

    private StoredGrain Typed(StoredGrain grain) =>
        grain.Typed(keyTypes.GetOrAdd(grain.Application, application => RecordedKeyTypes.Read(work.Folder, backup, application)));

    // A subscription names its grain as TYPE:KEY, and escapes other characters than a key does.
    private static string? ConsumerOf(BackupEntry subscription)
    {
        var parts = TextAt(subscription, "subscriber", "consumer")?.Split(':').Select(static part => new StringBuilder(part)
            .Replace("%3A", ":").Replace("/", "%2F").Replace("{", "%7B").Replace("}", "%7D").ToString());
        return parts is null ? null : string.Join('/', parts);
    }

    private static string? TextAt(BackupEntry entry, params string[] path)
    {
        if (!OrleansKey.Of(entry).IsOfStreams)
        {
            return null;
        }

        try
        {
            var node = JsonNode.Parse(entry.Value!.Value.Span["1:".Length..]);
            return path.Aggregate(node, static (parent, name) => (parent as JsonObject)?[name])?.ToString();
        }
        catch (JsonException)
        {
            // It only resembles a key of streams.
            return null;
        }
    }
}
