using System.Collections.Immutable;

namespace MultiDc.Consul.Services;

/// <summary>What a change of the registry concerns.</summary>
/// <param name="Group">The prefix of the keys of its service, or that of nodes.</param>
/// <param name="IsOfRegistration">False if only the result of a check has changed.</param>
internal readonly record struct RegistryChange(string Group, bool IsOfRegistration);

/// <summary>The instances and nodes of a keyspace, in memory. It skips what it cannot read. Safe for concurrent use.</summary>
/// <param name="loadedAt">The revision of the first state.</param>
/// <param name="gate">Whoever applies a revision holds it, so that nobody reads half of one.</param>
internal sealed class Registry(ulong loadedAt, Lock gate)
{
    /// <summary>Registrations are refused beyond this size, because every gateway keeps all of them in memory.</summary>
    public const long MaxBytes = 32L << 20;

    private readonly Dictionary<string, Slot> slots = [];
    private readonly SortedDictionary<string, Group> groups = new(StringComparer.Ordinal);
    private readonly Dictionary<Name, ImmutableList<string>> keysOfNames = [];
    private ulong lastIndex = loadedAt;
    private ulong registrationIndex = loadedAt;
    private ulong emptiedIndex = loadedAt;
    private long bytes;

    // A result may come before its registration, or stay after it.
    private sealed record Slot(KeyValueEntry? Stored, Registration? Registration, ImmutableDictionary<string, CheckResult> Results)
    {
        public static readonly Slot Empty = new(null, null, ImmutableDictionary<string, CheckResult>.Empty);

        public ulong StatusIndex { get; init; }

        public long Bytes =>
            (Stored?.Value.Length ?? 0) + Results.Sum(static result => 64L + result.Key.Length + result.Value.Output.Length);
    }

    private sealed class Group
    {
        public SortedDictionary<string, Instance> Instances { get; } = new(StringComparer.Ordinal);

        public ulong Index { get; set; }
    }

    private readonly record struct Name(string Datacenter, string Node, string Id, bool IsOfCheck);

    public long Bytes => Locked(() => bytes);

    /// <summary>The revision of the last change, or a later one.</summary>
    public ulong Index => Locked(() => lastIndex);

    /// <summary>The same, but results of checks do not count.</summary>
    public ulong RegistrationIndex => Locked(() => registrationIndex);

    /// <summary>The same for one service, or for the nodes.</summary>
    public ulong IndexOf(string group) => Locked(() => groups.GetValueOrDefault(group)?.Index ?? emptiedIndex);

    public Instance[] All() => Locked(() => groups.Values.SelectMany(static group => group.Instances.Values).ToArray());

    public Instance[] In(string group) => Locked(() => groups.GetValueOrDefault(group)?.Instances.Values.ToArray() ?? []);

    public Instance? Find(string key) => Locked(() => groups.GetValueOrDefault(GroupOf(key))?.Instances.GetValueOrDefault(key));

    /// <summary>The entry of a registration's key, even if it is not readable.</summary>
    public KeyValueEntry? FindStored(string key) => Locked(() => slots.GetValueOrDefault(key)?.Stored);

    /// <summary>The instances that have this id, or a check with this id. Two registrations at the same time can make several.</summary>
    public Instance[] FindById(string datacenter, string node, string id, bool isOfCheck) => Locked(() =>
        keysOfNames.GetValueOrDefault(new(datacenter, node, id, isOfCheck))?.Select(
            key => groups[GroupOf(key)].Instances[key]).ToArray() ?? []);

    /// <summary>The results whose registrations are gone.</summary>
    public (string InstanceKey, string CheckId)[] Orphans() => Locked(() => slots.Where(static slot => slot.Value.Stored is null)
        .SelectMany(static slot => slot.Value.Results.Keys.Select(id => (slot.Key, id))).ToArray());

    /// <summary>Notes a change of a key under <see cref="StoredKeys.Service"/> or <see cref="StoredKeys.Node"/>.</summary>
    /// <returns>What readers can notice. Null if the same was written again.</returns>
    public RegistryChange? Set(string storedKey, KeyValueEntry? entry, ulong revision)
    {
        var (key, checkId) = Split(storedKey);
        lock (gate)
        {
            var before = slots.GetValueOrDefault(key, Slot.Empty);
            if (checkId is null && entry is not null && before.Stored?.Value.Span.SequenceEqual(entry.Value.Span) == true)
            {
                return null;
            }

            var result = checkId is null || entry is null ? null : StoredJson.Read<CheckResult>(entry.Value);
            var now = checkId is null ? before with { Stored = entry, Registration = Read(key, entry) }
                : before with { Results = result is null ? before.Results.Remove(checkId) : before.Results.SetItem(checkId, result) };
            var earlier = checkId is null ? null : before.Results.GetValueOrDefault(checkId);
            Replace(key, before, checkId is null || earlier?.Status != result?.Status ? now with { StatusIndex = revision } : now);
            if ((before.Registration ?? now.Registration) is null
                || (checkId is not null && (earlier?.Status, earlier?.Output) == (result?.Status, result?.Output)))
            {
                return null;
            }

            lastIndex = revision;
            registrationIndex = checkId is null ? revision : registrationIndex;
            if (groups.TryGetValue(GroupOf(key), out var group))
            {
                group.Index = revision;
            }
            else
            {
                emptiedIndex = revision;
            }

            return new(GroupOf(key), checkId is null);
        }
    }

    /// <summary>The key of the registration, and the check if the stored key is that of a result.</summary>
    public static (string InstanceKey, string? CheckId) Split(string storedKey) =>
        storedKey.Split('#', 2) is [var key, var check] ? (key, Uri.UnescapeDataString(check)) : (storedKey, null);

    private void Replace(string key, Slot before, Slot now)
    {
        bytes += now.Bytes - before.Bytes;
        slots[key] = now;
        if (now is { Stored: null, Results.IsEmpty: true })
        {
            slots.Remove(key);
        }

        if (!ReferenceEquals(before.Registration, now.Registration))
        {
            Rename(key, before.Registration, now.Registration);
        }

        var name = GroupOf(key);
        if (now.Registration is { } registration)
        {
            groups.TryAdd(name, new());
            groups[name].Instances[key] = new(registration, now.Stored!, now.Results, now.StatusIndex);
        }
        else if (groups.TryGetValue(name, out var group) && group.Instances.Remove(key) && group.Instances.Count == 0)
        {
            groups.Remove(name);
        }
    }

    private void Rename(string key, Registration? before, Registration? now)
    {
        foreach (var name in NamesOf(before))
        {
            if ((keysOfNames[name] = keysOfNames[name].Remove(key)).IsEmpty)
            {
                keysOfNames.Remove(name);
            }
        }

        foreach (var name in NamesOf(now))
        {
            keysOfNames[name] = keysOfNames.GetValueOrDefault(name, []).Add(key);
        }
    }

    private static IEnumerable<Name> NamesOf(Registration? one) => one is null ? [] : one.Checks
        .Select(check => new Name(one.Datacenter, one.Node, check.Id, true))
        .Append(new(one.Datacenter, one.Node, one.Id, false)).Distinct();

    // Rights are by key. So a registration must not claim to be of another service than its key says.
    private static Registration? Read(string key, KeyValueEntry? entry) =>
        entry is not null && StoredJson.Read<Registration>(entry.Value) is { } registration && registration.Key == key
            ? registration : null;

    private static string GroupOf(string key) =>
        key.StartsWith(StoredKeys.Node, StringComparison.Ordinal)
            ? StoredKeys.Node : key[..(key.IndexOf('/', StoredKeys.Service.Length) + 1)];

    private T Locked<T>(Func<T> read)
    {
        lock (gate)
        {
            return read();
        }
    }
}
