using System.Text;
using System.Text.Json;

namespace MultiDc.Backup.Exclusion;

/// <summary>A silo that is active in a membership table of the Orleans providers. Pure.</summary>
/// <param name="Cluster">Orleans' ClusterId, as it appears in keys.</param>
/// <param name="Address">Orleans' address of the silo.</param>
/// <param name="AliveAt">Its last heartbeat, by its own clock.</param>
internal sealed record ClusterMember(string Cluster, string Address, DateTimeOffset AliveAt)
{
    /// <summary>Orleans' default: three heartbeats, one every 30 seconds.</summary>
    public static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(90);

    /// <param name="entries">The tables of an application's clusters, and their heartbeats.</param>
    /// <exception cref="BackupException">A record has another format.</exception>
    public static ClusterMember[] FindActive(IEnumerable<KeyValueEntry> entries)
    {
        var records = entries.Where(static one => ProcessRecords.Of(one.Key.Span, one.Value.Span, isOfConsul: false) != ProcessRecord.None)
            .ToDictionary(static one => Encoding.UTF8.GetString(one.Key.Span));
        List<ClusterMember> active = [];
        foreach (var key in records.Keys.Where(static key => key.EndsWith("}/table", StringComparison.Ordinal)))
        {
            foreach (var row in Read<Table>(records[key])?.Members?.Where(static row => row.Status == SiloStatus.Active) ?? [])
            {
                var heartbeat = records.GetValueOrDefault($"{key[..^"table".Length]}alive/{row.Silo}");
                active.Add(new(OrleansKey.GrainOf(key), row.Silo, heartbeat is null ? row.AliveTime : Read<DateTimeOffset>(heartbeat)));
            }
        }

        return [.. active];
    }

    public bool MayRunAt(DateTimeOffset now) => (now - AliveAt).Duration() < LongestSilence;

    public override string ToString() => $"silo {Address} of cluster {Shown.Quoted(Cluster)}";

    private static T? Read<T>(KeyValueEntry entry)
    {
        try
        {
            return JsonSerializer.Deserialize<T>(entry.Value.Span["1:".Length..], JsonSerializerOptions.Web);
        }
        catch (JsonException exception)
        {
            var why = $"the membership record {Shown.Quoted(entry.Key.Span)} cannot be read. If no silo uses it, delete it";
            throw new BackupException(BackupError.Rejected, why, exception);
        }
    }

    internal sealed record Table(Row[]? Members);

    internal sealed record Row(string Silo, SiloStatus Status, DateTimeOffset AliveTime);
}
