namespace MultiDc.Consul.Services;

/// <summary>
/// What a host has deregistered of another host, as it is stored. Many programs deregister their id before they register it. That
/// registration shows that the host meant its own id, and undoes the removal.
/// </summary>
/// <param name="Remover">The address of the host that has done it.</param>
/// <param name="Registration">The instance or node, with only the removed checks.</param>
/// <param name="Results">The removed results, by the ids of their checks.</param>
/// <param name="CheckId">The removed check. Null: the whole instance.</param>
internal sealed record Removal(string Remover, Registration Registration, Dictionary<string, CheckResult> Results, string? CheckId)
    : StoredRecord
{
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);

    public static Removal Of(string remover, Instance instance, string? checkId) => new(
        remover, instance.Registration with { Checks = Array.FindAll(instance.Registration.Checks, one => one.Id == (checkId ?? one.Id)) },
        instance.Checks().Select(static check => check.Definition.Id).Where(id => id == (checkId ?? id) && instance.Results.ContainsKey(id))
            .Distinct().ToDictionary(static id => id, id => CheckResult.Of(instance.Results[id].Status, instance.Results[id].Output)),
        checkId);

    public override bool IsWellFormed() => Registration.IsWellFormed() && Results.Values.All(static result => result is not null)
        && Registration is { IsNode: false } or { Checks: [{ Host: not null }] };

    public WriteOperation Put() =>
        new ExpiringPutOperation(StoredKeys.Bytes($"{StoredKeys.Removal}{Guid.NewGuid():N}"), StoredJson.Write(this), new(Lifetime));
}

/// <summary>The removals that can still be undone, in memory. Safe for concurrent use.</summary>
internal sealed class RemovalTable(Lock gate)
{
    private readonly Dictionary<string, (Removal Removal, int Bytes)> removals = [];
    private long bytes;

    /// <summary>Beyond its limit it leaves removals out, so those stay.</summary>
    public void Set(string key, KeyValueEntry? entry)
    {
        lock (gate)
        {
            bytes -= removals.Remove(key, out var former) ? former.Bytes : 0;
            if (entry is not null && bytes < Registry.MaxBytesOfGroup && StoredJson.Read<Removal>(entry.Value) is { } removal)
            {
                removals[key] = (removal, entry.Value.Length);
                bytes += entry.Value.Length;
            }
        }
    }

    /// <summary>Whole instances come first, because their checks need them.</summary>
    public (string Key, Removal Removal)[] Find(Func<Removal, bool> matches)
    {
        lock (gate)
        {
            return
            [
                .. removals.Select(static one => (one.Key, one.Value.Removal)).Where(one => matches(one.Removal))
                    .OrderBy(static one => one.Removal.CheckId is not null),
            ];
        }
    }
}
