using System.Diagnostics;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Replicas;

/// <summary>
/// Ends an activation whose replica cannot be on this silo. Tells callers why for a while, and erases the copy if nobody needs it any more.
/// </summary>
internal sealed partial class ReplicaFarewell(
    ReplicaActivation activation, ReplicaRecords records, ErasedReplicas erasures, DroppedReplicas drops, ISeatForwarder seats,
    SiloJournal journal, ILogger<ReplicaFarewell> logger)
{
    private static readonly TimeSpan ExplainingTime = TimeSpan.FromSeconds(5);

    private readonly ReplicaAddress address = activation.Address;

    public async Task EndAsync(OpenResult reason)
    {
        switch (reason)
        {
            case Refused refused:
                await RefuseAsync(refused);
                break;
            case MovedAway moved:
                await LeaveAsync(moved);
                break;
            case KeyspaceDropped dropped:
                await DropAsync(dropped);
                break;
            case NoSuchReplica absence:
                activation.Enter(ReplicaPhase.Stopped, absence.Detail);
                await activation.PauseAsync(ExplainingTime);
                break;
            case TakenOver taken:
                activation.Enter(ReplicaPhase.Stopped, $"replica {taken.Member} has this place now");
                break;
            default:
                throw new UnreachableException();
        }

        activation.Deactivate();
    }

    private Task RefuseAsync(Refused refused)
    {
        if (activation.Detail != refused.Detail)
        {
            LogRefused(logger, address, refused.Detail);
        }

        // The home may come back. Then the director sends callers there, and this activation would be in the way.
        activation.Enter(ReplicaPhase.Refused, refused.Detail);
        return activation.PauseAsync(ExplainingTime);
    }

    // The group has another member in place of this one, so the copy is of no use any more.
    private async Task LeaveAsync(MovedAway moved)
    {
        activation.Enter(ReplicaPhase.Stopped, moved.Detail);
        activation.TellPlace();
        seats.Leave(address);
        try
        {
            if (await records.IsErasedAsync(address))
            {
                // Somebody still calls it.
                await activation.PauseAsync(ExplainingTime);
            }
            else if (await records.GetReplacedByAsync(address) is not null)
            {
                await erasures.EraseAsync(address);
                LogMovedAway(logger, address, moved.Detail);
                journal.NoteChange(address.Datacenter, $"replica {address.Seat()} has left silo {journal.Self.Silo}");
            }
        }
        catch (Exception exception) when (exception is FencedException or StoreFullException or StoreUnavailableException
            or StoreCorruptedException)
        {
            // The sweeper tries again.
            LogNotErased(logger, address, exception.Message);
        }
    }

    // Callers that do not know yet that the keyspace was dropped get to know it here.
    private async Task DropAsync(KeyspaceDropped dropped)
    {
        activation.Enter(ReplicaPhase.Dropped, dropped.Detail);
        if (await records.GetDescriptorAsync(address) is not null)
        {
            // Anybody can invent a grain key. If the replica was never here, store nothing about it.
            await drops.EndAsync(address);
        }

        await activation.PauseAsync(ExplainingTime);
    }

    [LoggerMessage(1060, LogLevel.Warning, "Replica {Replica} may not take part: {Detail}")]
    private static partial void LogRefused(ILogger logger, ReplicaAddress replica, string detail);

    [LoggerMessage(1066, LogLevel.Information, "Replica {Replica} has moved away, and its copy here is erased: {Detail}")]
    private static partial void LogMovedAway(ILogger logger, ReplicaAddress replica, string detail);

    [LoggerMessage(1067, LogLevel.Debug, "Replica {Replica} has moved away, but its copy here is not erased yet: {Reason}")]
    private static partial void LogNotErased(ILogger logger, ReplicaAddress replica, string reason);
}
