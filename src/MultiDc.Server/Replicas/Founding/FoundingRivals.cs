namespace MultiDc.Server.Replicas.Founding;

/// <summary>What a silo has of the ring's shard, when another silo is about to found it.</summary>
[GenerateSerializer, Alias("MultiDc.RingClaim")]
internal enum RingClaim
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>It is about to found the shard too.</summary>
    Standing,

    /// <summary>It has founded the shard, or belongs to the system of whoever has.</summary>
    Founded,
}

/// <summary>Another silo of the cluster, as the membership table has it.</summary>
/// <param name="Name">Its name, with its datacenter: <c>multidc silo forget</c> takes it like this.</param>
/// <param name="Address">Its address.</param>
/// <param name="IsDead">True if the cluster has declared it dead, and none has started under its name since.</param>
/// <param name="IsWithoutMultiDc">True if it is known that the silo runs without MultiDc, so it cannot found anything.</param>
internal sealed record Rival(string Name, SiloAddress Address, bool IsDead, bool IsWithoutMultiDc = false);

/// <summary>
/// Lets only one silo found the ring's shard where it has a single replica. Otherwise the replicas of other datacenters prevent that there
/// are two. A silo first declares that it stands for it. Then it reads the membership table and asks all other silos. It may go on if
/// nobody else stands or has founded the shard. If two stand at the same time, each of them sees the other, and the one whose name comes
/// first goes on. A silo that does not answer may have founded the shard. So the others wait until it answers, or until an operator says
/// that it never comes back (<see cref="GiveUp"/>).
/// </summary>
/// <param name="find">Reads the other silos from the membership table.</param>
/// <param name="ask">Asks one of them. Null if it does not answer.</param>
/// <param name="self">The name of this silo, with its datacenter.</param>
internal sealed class FoundingRivals(Func<Task<IReadOnlyList<Rival>>> find, Func<SiloAddress, Task<RingClaim?>> ask, string self)
{
    // The membership table forgets dead silos after a while, but this silo waits for them all the same.
    private readonly SortedSet<string> silent = new(StringComparer.Ordinal);
    private readonly HashSet<string> givenUp = [];
    private volatile bool isStanding;
    private volatile bool hasFounder;

    /// <summary>Knows of rivals in datacenters that the configuration does not list. Null: there can be none.</summary>
    public LoneFounding? Lone { get; init; }

    /// <summary>What the silo needs to found the shard. Null if it needs nothing, because only this machine can reach it.</summary>
    public BootstrapMarker? Marker { get; init; }

    /// <summary>True while this silo is about to found the shard, or has founded it.</summary>
    public bool IsStanding => isStanding;

    /// <summary>True if a silo has said that the shard is founded.</summary>
    public bool HasFounder => hasFounder;

    /// <summary>Describes why another silo comes first. Null if this one may found the shard.</summary>
    public async Task<string?> FindAsync()
    {
        isStanding = true;
        IReadOnlyList<Rival> rivals;
        try
        {
            rivals = await find();
        }
        catch (Exception exception)
        {
            return $"cannot read the cluster's membership table: {exception.Message}";
        }

        var claims = await Task.WhenAll(rivals.Select(rival =>
            rival.IsWithoutMultiDc ? Task.FromResult<RingClaim?>(RingClaim.None)
            : rival.IsDead ? Task.FromResult<RingClaim?>(null)
            : ask(rival.Address)));
        string? first = null;
        for (var i = 0; i < rivals.Count; i++)
        {
            var (name, comesFirst) = (rivals[i].Name, string.CompareOrdinal(rivals[i].Name, self) < 0);
            hasFounder |= claims[i] == RingClaim.Founded;
            isStanding &= claims[i] != RingClaim.Founded && !(claims[i] == RingClaim.Standing && comesFirst);
            first ??= claims[i] switch
            {
                RingClaim.Founded => $"silo {name} belongs to a system already",
                RingClaim.Standing => $"silo {name} is about to found the system too",
                _ => null,
            };
        }

        var silentOne = FindSilent(rivals.Zip(claims, static (rival, claim) => (rival.Name, IsSilent: claim is null)));
        return first ?? silentOne;
    }

    /// <summary>
    /// This silo does not found the shard now, because the shard's replica is opened elsewhere. Others must not wait for it.
    /// </summary>
    public void StandDown() => isStanding = false;

    /// <summary>
    /// Stops waiting for a silo that never comes back. If Orleans drew its name, this counts for all such silos that do not answer: there
    /// may be many, because Orleans draws a new name at each start.
    /// </summary>
    /// <param name="name">Its name.</param>
    /// <returns>False if this silo does not wait for it.</returns>
    public bool GiveUp(string name)
    {
        lock (silent)
        {
            if (!silent.Contains(name))
            {
                return false;
            }

            givenUp.Add(name);
            if (IsDrawn(name))
            {
                givenUp.UnionWith(silent.Where(IsDrawn));
            }

            return true;
        }
    }

    private string? FindSilent(IEnumerable<(string Name, bool IsSilent)> answers)
    {
        lock (silent)
        {
            foreach (var (name, isSilent) in answers)
            {
                _ = isSilent ? silent.Add(name) : silent.Remove(name);
            }

            return Describe([.. silent.Where(name => !givenUp.Contains(name))]);
        }
    }

    private static string? Describe(string[] waitedFor)
    {
        if (waitedFor.Length <= 1)
        {
            return waitedFor is [var one]
                ? $"silo {one} does not answer, and may have bootstrapped the system. Start it. If it never comes back, run 'multidc silo "
                    + $"forget {one} --lost'"
                : null;
        }

        // One command is enough for all whose names Orleans drew, so one of these names is enough too.
        string[] named = [.. waitedFor.Where(static name => !IsDrawn(name)), .. waitedFor.Where(IsDrawn).Take(1)];
        var more = waitedFor.Length - named.Length;
        return $"silos {string.Join(", ", named)}{(more > 0 ? $" and {more} more whose names Orleans drew" : "")} do not answer, and may "
            + $"have bootstrapped the system. Start them. For each name here that never comes back, run 'multidc silo forget {named[0]} "
            + "--lost'";
    }

    // Like Silo_1a2b3. Orleans names a silo so if its application does not.
    private static bool IsDrawn(string name)
    {
        const string prefix = "Silo_";
        var own = name[(name.LastIndexOf('/') + 1)..];
        return own.Length == prefix.Length + 5 && own.StartsWith(prefix, StringComparison.Ordinal)
            && own[prefix.Length..].All(char.IsAsciiHexDigitLower);
    }

    /// <summary>The name of a silo with its datacenter. The names of silos that <c>multidc run</c> starts begin with it already.</summary>
    public static string NameOf(DatacenterId datacenter, string silo) =>
        silo.StartsWith($"{datacenter}/", StringComparison.Ordinal) ? silo : $"{datacenter}/{silo}";

    /// <summary>The other silos of the cluster.</summary>
    /// <param name="cluster">The membership table.</param>
    /// <param name="metadataOf">The metadata of a silo. Empty if it has not arrived.</param>
    /// <param name="datacenter">The datacenter of this silo.</param>
    /// <param name="self">The name of this silo, as the membership table has it.</param>
    public static IReadOnlyList<Rival> In(
        ClusterMembershipSnapshot cluster, Func<SiloAddress, IReadOnlyDictionary<string, string>> metadataOf, DatacenterId datacenter,
        string self) =>
        [.. cluster.Members.Values.Where(member => member.Name != self).GroupBy(static member => member.Name).Select(same =>
        {
            // After a clock was set back, a dead run can have the highest generation.
            var last = same.OrderBy(static member => member.Status != SiloStatus.Dead)
                .ThenBy(static member => member.SiloAddress.Generation).Last();
            var metadata = metadataOf(last.SiloAddress);
            return new Rival(
                NameOf(datacenter, last.Name), last.SiloAddress, last.Status == SiloStatus.Dead,
                metadata.Count > 0 && !metadata.ContainsKey(DatacenterId.SiloMetadataKey));
        })];
}
