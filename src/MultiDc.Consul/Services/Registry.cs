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
    public static readonly long MaxBytes = Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 64, 1L << 20, 32L << 20);

    /// <summary>So the user of one service cannot take all.</summary>
    public static readonly long MaxBytesOfGroup = MaxBytes / 4;

    private readonly Dictionary<string, Slot> slots = [];
    private readonly SortedDictionary<string, Group> groups = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<Name, ImmutableSortedSet<string>> keysOfNames = [];
    private readonly Dictionary<string, long> bytesOfGroups = [];
    private ulong lastIndex = loadedAt;
    private ulong registrationIndex = loadedAt;
    private ulong emptiedIndex = loadedAt;
    private long bytes;
    private ServiceLists? lists;

    // A result may come before its registration, or stay after it.
    private sealed record Slot(KeyValueEntry? Stored, Registration? Registration, ImmutableDictionary<string, CheckResult> Results)
    {
        public static readonly Slot Empty = new(null, null, ImmutableDictionary<string, CheckResult>.Empty);

        public ulong StatusIndex { get; init; }

        public string? LastGateway { get; init; }

        public long Bytes => (Stored is null ? 0 : 64L + Stored.Key.Length + Stored.Value.Length)
            + Results.Sum(static result => 256L + result.Key.Length + result.Value.Output.Length + result.Value.Checker.Length);
    }

    private sealed class Group
    {
        public SortedDictionary<string, Instance> Instances { get; } = new(StringComparer.Ordinal);

        public ulong Index { get; set; }
    }

    private readonly record struct Name(string Datacenter, string Id, bool IsOfCheck);

    public long Bytes => Locked(() => bytes);

    public RemovalTable Removals { get; } = new(gate);

    /// <summary>True if the service of this key may grow by so many bytes.</summary>
    public bool HasRoom(string key, long moreBytes, int timesLimit = 1) => moreBytes <= 0 || Locked(() =>
        bytes + moreBytes <= timesLimit * MaxBytes
            && bytesOfGroups.GetValueOrDefault(GroupOf(key)) + moreBytes <= timesLimit * MaxBytesOfGroup);

    /// <summary>The revision of the last change, or a later one.</summary>
    public ulong Index => Locked(() => lastIndex);

    /// <summary>The same, but results of checks do not count.</summary>
    public ulong RegistrationIndex => Locked(() => registrationIndex);

    /// <summary>The same for one service, or for the nodes.</summary>
    public ulong IndexOf(string group) => Locked(() => groups.GetValueOrDefault(group)?.Index ?? emptiedIndex);

    /// <summary>The lists that were computed since the last change of a registration.</summary>
    public ServiceLists Lists => Locked(() => lists ??= new());

    public Instance[] All() => Locked(() => groups.Values.SelectMany(static group => group.Instances.Values).ToArray());

    /// <summary>The instances of a service in all spellings of its name, or the nodes.</summary>
    public Instance[] In(string group) => Locked(() => groups.GetValueOrDefault(group)?.Instances.Values.ToArray() ?? []);

    public Instance? Find(string key) => Locked(() => groups.GetValueOrDefault(GroupOf(key))?.Instances.GetValueOrDefault(key));

    /// <summary>The entry of a registration's key, even if it is not readable.</summary>
    public KeyValueEntry? FindStored(string key) => Locked(() => slots.GetValueOrDefault(key)?.Stored);

    /// <summary>The instances of all nodes that have this id, or a check with this id.</summary>
    public Instance[] FindById(string datacenter, string id, bool isOfCheck) => Locked(() =>
        keysOfNames.GetValueOrDefault(new(datacenter, id, isOfCheck))?.Select(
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

            if (checkId is not null && StoredKeys.OfResult(key, checkId) != storedKey)
            {
                return null;
            }

            // Native clients and results of checks pass no gateway's limit. What is far beyond it counts as absent.
            var now = With(before, key, checkId, entry?.Value.Length <= Registration.MaxBytes ? entry : null);
            now = HasRoom(key, now.Bytes - before.Bytes, timesLimit: 2) ? now : With(before, key, checkId, null);
            var result = checkId is null ? null : now.Results.GetValueOrDefault(checkId);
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

    private static Slot With(Slot slot, string key, string? checkId, KeyValueEntry? entry) =>
        checkId is null ? slot with { Stored = entry, Registration = Read(key, entry), LastGateway = null }
        : entry is not null && StoredJson.Read<CheckResult>(entry.Value) is { } result
            ? slot with { Results = slot.Results.SetItem(checkId, result) }
        : slot with { Results = slot.Results.Remove(checkId), LastGateway = HearerOf(slot, checkId) ?? slot.LastGateway };

    private static string? HearerOf(Slot slot, string checkId) => slot.Results.GetValueOrDefault(checkId) is { Checker.Length: > 0 } result
        && slot.Registration?.Checks.Any(check => check.Id == checkId && check.Kind == CheckKind.Ttl) == true ? result.Checker : null;

    private void Replace(string key, Slot before, Slot now)
    {
        var (name, moreBytes) = (GroupOf(key), now.Bytes - before.Bytes);
        bytes += moreBytes;
        if ((bytesOfGroups[name] = bytesOfGroups.GetValueOrDefault(name) + moreBytes) == 0)
        {
            bytesOfGroups.Remove(name);
        }

        slots[key] = now;
        if (now is { Stored: null, Results.IsEmpty: true })
        {
            slots.Remove(key);
        }

        if (!ReferenceEquals(before.Registration, now.Registration))
        {
            Rename(key, before.Registration, now.Registration);
            lists = null;
        }

        if (now.Registration is { } registration)
        {
            groups.TryAdd(name, new());
            groups[name].Instances[key] = new(registration, now.Stored!, now.Results, now.StatusIndex) { LastGateway = now.LastGateway };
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
            keysOfNames[name] = (keysOfNames.GetValueOrDefault(name) ?? ImmutableSortedSet.Create<string>(StringComparer.Ordinal)).Add(key);
        }
    }

    private static IEnumerable<Name> NamesOf(Registration? one) => one is null ? [] : one.Checks
        .Select(check => new Name(one.Datacenter, check.Id, true))
        .Append(new(one.Datacenter, one.Id, false)).Distinct();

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
