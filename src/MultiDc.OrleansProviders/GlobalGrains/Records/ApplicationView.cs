using System.Collections.Concurrent;
using System.Text;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains.Records;

/// <summary>One cluster of an application, for operators.</summary>
internal sealed record ClusterSummary(string Cluster, string State, int Silos, long Grains);

/// <summary>An application's settings, and the silos that had a lease afterwards. Pure.</summary>
internal sealed class ApplicationView(
    GlobalSettings settings, ulong revision, IReadOnlyCollection<SiloRecord> silos, IReadOnlyDictionary<string, SiloReport> statuses)
{
    // Up to this number, reading all records in two requests is cheaper than finding the changed ones.
    private const int FewSilos = 8;

    private readonly ConcurrentDictionary<GrainType, ILookup<string, SiloRecord>> hosts = new();
    private readonly ConcurrentDictionary<GrainType, ILookup<string, SiloRecord>> candidates = new();

    public static ApplicationView Empty { get; } = new(GlobalSettings.Default, 0, [], new Dictionary<string, SiloReport>());

    public GlobalSettings Settings => settings;

    /// <summary>The revision of the settings. Zero if none are stored.</summary>
    public ulong Revision => revision;

    public IReadOnlyDictionary<string, SiloRecord> Silos { get; } = silos.ToDictionary(static silo => silo.Id);

    public ILookup<string, SiloRecord> Clusters { get; } = silos.ToLookup(static silo => silo.Cluster);

    public IReadOnlySet<string> Certificates { get; } = silos.Select(static silo => silo.Certificate).ToHashSet();

    public IReadOnlySet<string> Addresses { get; } = silos.Select(static silo => silo.Address).ToHashSet();

    public IReadOnlyDictionary<string, SiloReport> Statuses => statuses;

    /// <summary>The recorded implicit consumers of streams, by their keys.</summary>
    public IReadOnlyDictionary<string, ImplicitConsumer> Consumers { get; private init; } = new Dictionary<string, ImplicitConsumer>();

    /// <summary>The holds of running restores, by their ids.</summary>
    public IReadOnlyDictionary<string, RestoreHold> Holds { get; init; } = new Dictionary<string, RestoreHold>();

    /// <summary>The entries of the settings, reports, holds and consumers from which this view was made.</summary>
    public IReadOnlyList<KeyValueEntry> StoredRecords { get; private init; } = [];

    /// <summary>The entries of the silos' locks.</summary>
    public IReadOnlyList<KeyValueEntry> StoredLocks { get; private init; } = [];

    public bool HasManySilos => Silos.Count > FewSilos;

    /// <summary>The factor for the period of any work that concerns all silos. It keeps each silo's traffic constant.</summary>
    public int PeriodFactor => settings.Next is null ? Math.Max(1, Silos.Count / FewSilos) : 1;

    /// <summary>The types that are global in some silos, but not in others.</summary>
    public IReadOnlyList<Disagreement> Disagreements => field ??= [.. DeployedClasses.FindDisagreements(this)];

    public bool HasAllReports => Silos.Keys.All(statuses.ContainsKey);

    /// <summary>False while a silo does not monitor its links. It would still send grains to a withdrawn home.</summary>
    public bool AllowsWithdrawals { get; } = silos.All(silo => statuses.GetValueOrDefault(silo.Id) is not { Links: null });

    public static ApplicationView Of(ApplicationKeys keys, IReadOnlyList<KeyValueEntry> records, IReadOnlyList<KeyValueEntry> locks)
    {
        var stored = records.FirstOrDefault(entry => StoredValue.KeyOf(entry) == keys.GlobalSettings);
        var prefix = keys.SiloStatus("");
        return new(
            stored is null ? GlobalSettings.Default : StoredValue.JsonOf<GlobalSettings>(stored), stored?.ModifyRevision.Value ?? 0,
            [.. locks.Select(SiloOf)],
            records.Where(entry => StoredValue.KeyOf(entry).StartsWith(prefix, StringComparison.Ordinal))
                .ToDictionary(entry => StoredValue.KeyOf(entry)[prefix.Length..], StoredValue.JsonOf<SiloReport>))
        {
            StoredRecords = records,
            StoredLocks = locks,
            Holds = records.Where(entry => StoredValue.KeyOf(entry).StartsWith(keys.AllHolds, StringComparison.Ordinal))
                .ToDictionary(entry => StoredValue.KeyOf(entry)[keys.AllHolds.Length..], StoredValue.JsonOf<RestoreHold>),
            Consumers = records.Where(entry => StoredValue.KeyOf(entry).StartsWith(keys.AllConsumers, StringComparison.Ordinal))
                .ToDictionary(StoredValue.KeyOf, StoredValue.JsonOf<ImplicitConsumer>),
        };
    }

    public static string HolderOf(SiloRecord silo) => Encoding.UTF8.GetString(StoredValue.OfJson(silo));

    /// <summary>True while a restore writes the grain's keys, or is about to.</summary>
    public bool IsHeld(GrainId grain) => Holds.Count > 0 && FindHolds(grain).Any();

    public IEnumerable<string> FindHolds(GrainId grain) => Holds.Where(hold => hold.Value.Covers(grain)).Select(static hold => hold.Key);

    public bool IsOpen(string cluster) => Clusters.Contains(cluster) && !settings.Drained.Contains(cluster);

    /// <summary>Null until the silo has reported.</summary>
    public SiloClasses? ClassesOf(SiloRecord silo) => statuses.GetValueOrDefault(silo.Id)?.Classes;

    /// <summary>The silos that have a type as global, or may have it, by cluster.</summary>
    public ILookup<string, SiloRecord> HostsOf(GrainType type) => hosts.GetOrAdd(type, static (type, view) => view.FindHosts(type), this);

    /// <summary>The hosts that may own grains of a type. Withdrawn silos are among them only if no other silo can take over.</summary>
    public ILookup<string, SiloRecord> CandidatesFor(GrainType type) =>
        candidates.GetOrAdd(type, static (type, view) => view.FindCandidates(type), this);

    /// <summary>The silos that have reported both MultiDc streams and this type, whether it is global or not.</summary>
    public IEnumerable<SiloRecord> ConsumerHostsOf(GrainType type)
    {
        var name = GlobalTypes.NameOf(type);
        return Silos.Values.Where(silo =>
            ClassesOf(silo) is { Streams: not null } classes && (classes.Global.Contains(name) || classes.Cluster.Contains(name)));
    }

    public LinkReport? LinksOf(SiloRecord silo) => statuses.GetValueOrDefault(silo.Id)?.Links;

    /// <summary>Until its first report, a silo counts as withdrawn if a current or former silo of its cluster does.</summary>
    public bool IsWithdrawn(SiloRecord silo) => AllowsWithdrawals && (LinksOf(silo) is { } links
        ? links.WithdrawnIn is not null
        : statuses.Values.Any(other => other.Links?.WithdrawnIn == silo.Cluster));

    /// <summary>True if the report of a withdrawn silo must be kept, because its cluster has no running silo that has reported.</summary>
    public bool AwaitsSuccessor(string lease) =>
        statuses[lease].Links?.WithdrawnIn is { } cluster && !Clusters[cluster].Any(silo => statuses.ContainsKey(silo.Id));

    public bool IsReportedAsGlobal(GrainType type) => HostsOf(type).Any(cluster => cluster.Any(silo => ClassesOf(silo) is not null));

    /// <summary>The settings that end the switch. Null while a silo has yet to answer, or if there is no switch.</summary>
    public GlobalSettings? ConcludeSwitch()
    {
        if (settings.Next is not { } next)
        {
            return null;
        }

        var answers = Silos.Values.Select(AnswerOf).ToArray();
        var objection = answers.FirstOrDefault(static one => one?.Objection is not null)?.Objection;
        if (settings.IsTurningOn)
        {
            objection ??= DeployedClasses.FindObjection(this, next);
        }

        if (objection is not null)
        {
            return settings with { Next = null, Objection = objection };
        }

        return answers.Contains(null) ? null : settings with { Off = next, Next = null };
    }

    public ClusterSummary[] Summarize() =>
    [
        .. Clusters.Select(static cluster => cluster.Key).Union(settings.Drained).Order(StringComparer.Ordinal).Select(name =>
            new ClusterSummary(
                name, DescribeState(name), Clusters[name].Count(),
                Clusters[name].Sum(silo => (long)(statuses.GetValueOrDefault(silo.Id)?.Grains ?? 0)))),
    ];

    public bool IsDrained(string cluster) => !IsOpen(cluster) && Clusters[cluster].All(silo => AnswerOf(silo) is { Grains: 0 });

    /// <summary>Null until the silo has carried out these settings.</summary>
    public SiloReport? AnswerOf(SiloRecord silo) => statuses.GetValueOrDefault(silo.Id) is { } told && told.Seen == revision ? told : null;

    // A lock's value is a random word, a space, and its holder.
    private static SiloRecord SiloOf(KeyValueEntry entry) =>
        StoredValue.JsonOf<SiloRecord>(entry with { Value = entry.Value[(entry.Value.Span.IndexOf((byte)' ') + 1)..] });

    private string DescribeState(string cluster)
    {
        if (IsOpen(cluster))
        {
            return Clusters[cluster].All(IsWithdrawn) ? "unreachable" : "open";
        }

        return IsDrained(cluster) ? "drained" : "draining";
    }

    private ILookup<string, SiloRecord> FindCandidates(GrainType type)
    {
        SiloRecord[] remaining = [.. HostsOf(type).SelectMany(static cluster => cluster).Where(silo => !IsWithdrawn(silo))];
        return remaining.Any(silo => IsOpen(silo.Cluster) && statuses.ContainsKey(silo.Id))
            ? remaining.ToLookup(static silo => silo.Cluster)
            : HostsOf(type);
    }

    private ILookup<string, SiloRecord> FindHosts(GrainType type)
    {
        if (type == StreamGrains.Type)
        {
            return Silos.Values.Where(silo => !statuses.ContainsKey(silo.Id) || ClassesOf(silo)?.Streams is not null)
                .ToLookup(static silo => silo.Cluster);
        }

        var name = GlobalTypes.NameOf(type);
        return Silos.Values.Where(silo => ClassesOf(silo)?.Global.Contains(name) ?? true).ToLookup(static silo => silo.Cluster);
    }
}
