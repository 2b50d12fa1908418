using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Openings;

namespace MultiDc.Server.Replicas;

/// <summary>
/// What an activation knows about the other members of its group, also while the replica does not run. The store keeps what was heard of
/// them, see <see cref="RollbackDetector"/>.
/// </summary>
internal sealed partial class PeerRecords(
    ReplicaActivation activation, RollbackDetector judge, IDatacenterLinks links, ILogger<PeerRecords> logger)
{
    private KnownConfiguration recovered = KnownConfiguration.None;
    private bool isKept;

    /// <summary>The replica as a member of its group.</summary>
    public GroupMember Self { get; private set; } = activation.Address;

    /// <summary>The group's current and former members.</summary>
    public GroupMembers Members { get; private set; } = new(Array.Empty<DatacenterId>());

    /// <summary>The group's members as the replica's own log names them. None before the store is opened.</summary>
    public KnownConfiguration Known =>
        activation.Running?.Pump.Status is { } status ? new(status.Configuration, status.LastEntry) : recovered;

    public IEnumerable<GroupMember> Others => Members.All.Where(member => member.Place != Self.Replica.Place)
        .Select(member => new GroupMember(ReplicaAddress.Of(Self.Replica.Shard, member.Place), member.Id));

    /// <summary>True if only this replica votes, and perhaps other members of its seat.</summary>
    public bool HasOnlySeat => Others.Where(other => Known.Configuration.IsVoter(other.Id))
        .All(other => other.Replica.Place.Seat() == Self.Replica.Place.Seat());

    /// <summary>Loads what this store knows about the other replicas, in addition to what its silo has heard.</summary>
    public async Task LoadAsync(Opened opened)
    {
        Self = opened.MemberAt(activation.Address);
        recovered = opened.Known;
        Members = opened.MembersIn(() => links.Datacenters);
        isKept = true;
        var voted = opened.Storage.Recovered.HardState;
        foreach (var other in Others)
        {
            await judge.LoadAsync(other);
            if (voted.VotedFor == other.Id)
            {
                // A replica that got this vote was a candidate in that term.
                judge.Hear(other, new(voted.Term.Value, voted.VotedFor.Value, 0));
            }
        }
    }

    /// <summary>Remembers the group as the replica knows it now, because it ends to run.</summary>
    public void Follow() => recovered = Known;

    /// <summary>Another opening or store knows more, so this activation must not save anything.</summary>
    public void Abandon() => isKept = false;

    public async Task SaveAsync()
    {
        if (!isKept)
        {
            return;
        }

        try
        {
            foreach (var other in Others)
            {
                await judge.SaveAsync(other);
            }
        }
        catch (Exception exception)
        {
            LogNotSaved(logger, activation.Address, exception.Message);
        }
    }

    [LoggerMessage(1064, LogLevel.Debug, "Replica {Replica}: cannot save what it knows about the other replicas: {Reason}")]
    private static partial void LogNotSaved(ILogger logger, ReplicaAddress replica, string reason);
}
