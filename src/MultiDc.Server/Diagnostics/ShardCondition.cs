using System.Text.Json;
using System.Text.Json.Serialization;
using MultiDc.Ring;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>How a shard or the whole system is. The worst is the greatest.</summary>
[JsonConverter(typeof(CamelCaseEnum<ServiceState>))]
internal enum ServiceState
{
    /// <summary>It survives the loss of any one datacenter.</summary>
    Safe,

    /// <summary>It serves, or elects a leader. The loss of some datacenter would stop it.</summary>
    NoReserve,

    /// <summary>It cannot serve.</summary>
    Down,
}

/// <summary>Writes the values of an enumeration as the console names them.</summary>
internal sealed class CamelCaseEnum<T>() : JsonStringEnumConverter<T>(JsonNamingPolicy.CamelCase)
    where T : struct, Enum;

/// <summary>A replica that does not answer.</summary>
/// <param name="Datacenter">Its datacenter.</param>
/// <param name="Silo">The silo on which it was last seen.</param>
/// <param name="IsWitness">Whether it votes and holds no data.</param>
internal sealed record LostReplica(string Datacenter, string? Silo, bool IsWitness);

/// <summary>What follows for a shard from this look and the earlier ones. Pure.</summary>
internal sealed record ShardCondition
{
    /// <summary>A shard with a majority is not down while it elects a leader, unless that takes longer than this.</summary>
    public static readonly TimeSpan ElectionPatience = TimeSpan.FromSeconds(5);

    // Thousands of new shards take turns.
    private static readonly TimeSpan CreationPatience = TimeSpan.FromMinutes(5);

    public static ShardCondition None { get; } = new();

    public ServiceState State { get; private init; }

    /// <summary>True if it has a leader with a majority. Otherwise its numbers are the last known ones.</summary>
    public bool Serves { get; private init; }

    /// <summary>True if it has served at this look or an earlier one.</summary>
    public bool HasServed { get; private init; }

    public ulong Term { get; private init; }

    public ulong Commit { get; private init; }

    /// <summary>The bytes of its keys and values. Null if they are not counted.</summary>
    public long? Bytes { get; private init; }

    /// <summary>The log entries that it has committed each second since the look before.</summary>
    public double WritesPerSecond { get; private init; }

    public IReadOnlyList<LostReplica> Lost { get; private init; } = [];

    /// <summary>True if the state changes with time alone.</summary>
    public bool IsElecting => State != ServiceState.Down && StoppedAt is not null;

    private DateTimeOffset? StoppedAt { get; init; }

    private bool IsNew { get; init; }

    private int Voters { get; init; }

    /// <param name="shard">The shard now.</param>
    /// <param name="before">The same at the look before.</param>
    /// <param name="picture">The system now.</param>
    /// <param name="earlier">The system at the look before.</param>
    public static ShardCondition Of(ShardPicture shard, ShardPicture? before, SystemPicture picture, SystemPicture? earlier)
    {
        var elapsed = picture.At - (earlier ?? picture).At;
        var (past, leader, serves) = (before?.Condition ?? None, shard.Leader?.Report, shard.GoesOnWithout(null));
        var now = new ShardCondition
        {
            State = serves && picture.Datacenters.Length > 1 && picture.Datacenters.All(one => shard.GoesOnWithout(one.Name))
                ? ServiceState.Safe : ServiceState.NoReserve,
            Serves = serves,
            HasServed = serves || past.HasServed,
            IsNew = before is null ? earlier is not null && earlier.Ring.Version != default : past.IsNew,
            Term = shard.HasRegisters ? 0 : leader?.Term ?? Greatest(past.Term, static report => report.Term),
            Commit = shard.HasRegisters ? 0 : serves ? leader!.Value.Commit : Greatest(past.Commit, static report => report.Commit),
            Voters = leader?.Voters ?? past.Voters,
            Bytes = leader is null ? past.Bytes : leader.Value.Bytes,
            WritesPerSecond = shard.Required > 0 && leader?.Commit > shard.Required && elapsed > TimeSpan.Zero
                ? (leader.Value.Commit - shard.Required) / elapsed.TotalSeconds : 0,
            Lost = FindLost(shard, before, picture),
        };
        if (serves)
        {
            return now;
        }

        // The followers of an idle shard do not miss their leader. The next request lets them elect one.
        var isAsleep = leader is null && shard.Replicas.Any(static one => CanLead(one) && one.Is(GroupPart.HasLeader));
        var isBeingCreated = !now.HasServed && now.Lost.All(lost => picture.Answers(new(lost.Datacenter)));
        var stoppedAt = isAsleep ? (DateTimeOffset?)null : past.StoppedAt ?? picture.At;
        if (stoppedAt > picture.At)
        {
            // The clock was set back.
            stoppedAt = picture.At;
        }

        var isDown = (past.State == ServiceState.Down && past.HasServed && !isAsleep)
            || picture.At - stoppedAt >= (isBeingCreated && now.IsNew ? CreationPatience : ElectionPatience)
            || !(now.HasMajority(shard) || isBeingCreated);
        return now with { State = isDown ? ServiceState.Down : ServiceState.NoReserve, StoppedAt = stoppedAt };

        ulong Greatest(ulong known, Func<ReplicaReport, ulong> read) => shard.Replicas.Select(one => read(one.Report)).Append(known).Max();
    }

    private static bool CanLead(ReplicaPicture replica) => replica.Is(GroupPart.Voter) && !replica.Is(GroupPart.Witness);

    private static IReadOnlyList<LostReplica> FindLost(ShardPicture shard, ShardPicture? before, SystemPicture picture)
    {
        List<LostReplica>? lost = null;
        var keyspace = shard.Keyspace?.Changed;
        foreach (var datacenter in keyspace?.Datacenters ?? picture.FoundingDatacenters)
        {
            var missing = (keyspace?.ReplicasIn(datacenter) ?? 1) - shard.Members.Count(one => one.Datacenter == datacenter);
            if (missing > 0)
            {
                var isWitness = keyspace?.FullDatacenters.Contains(datacenter) == false;
                lost ??= [];
                lost.AddRange((before?.Members ?? [])
                    .Select(static one => new LostReplica(one.Datacenter.Value, one.Silo, one.Is(GroupPart.Witness)))
                    .Concat(before?.Condition.Lost ?? [])
                    .Where(one => one.Datacenter == datacenter.Value
                        && !shard.Members.Any(member => member.Datacenter == datacenter && member.Silo == one.Silo))
                    .Concat(Enumerable.Repeat(new LostReplica(datacenter.Value, null, isWitness), missing)).Take(missing));
            }
        }

        return lost ?? None.Lost;
    }

    private bool HasMajority(ShardPicture shard)
    {
        var voters = Voters > 0 ? Voters : shard.Replicas.Count + Lost.Count;
        return Majority.Exists([.. shard.Replicas.Select(static one => one.AsMember())], voters, cuts: shard.Cuts);
    }
}
