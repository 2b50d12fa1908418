using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Replacements;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas;

/// <summary>
/// The life of one activation of a replica. It opens the store (<see cref="ReplicaOpener"/>), enters the group (<see cref="GroupEntry"/>)
/// and runs the pump. Then it begins again, or ends (<see cref="ReplicaFarewell"/>). <see cref="ReplicaPhase"/> lists the phases.
/// </summary>
internal sealed partial class ReplicaLifecycle : IAsyncDisposable
{
    private static readonly TimeSpan RetryOfStore = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Retry = TimeSpan.FromSeconds(5);

    private readonly HomeClaims claims;
    private readonly ReplicaPumpFactory pumps;
    private readonly LocalReplicas locals;
    private readonly RingView policies;
    private readonly BrokenReplicas broken;
    private readonly ILogger logger;
    private readonly ReplicaOpener opener;
    private readonly ReplicaFarewell farewell;
    private Task life = Task.CompletedTask;
    private bool mustNotStart;

    public ReplicaLifecycle(
        ReplicaAddress address, Action deactivate, IServiceProvider services, HomeClaims claims, ReplicaPumpFactory pumps,
        LocalReplicas locals, RingView policies, FormerSeats formerSeats, BrokenReplicas broken, TimeProvider time,
        ILogger<ReplicaLifecycle> logger)
    {
        this.broken = broken;
        (this.claims, this.pumps, this.locals, this.policies, this.logger) = (claims, pumps, locals, policies, logger);
        Activation = New<ReplicaActivation>(address, deactivate);
        Memory = New<PeerRecords>(Activation);
        Admission = new(address, claims, formerSeats.Contains, () => policies.Ring.Members, time, logger);
        Entry = New<GroupEntry>(Activation, Memory, Admission);
        opener = New<ReplicaOpener>(Activation);
        farewell = New<ReplicaFarewell>(Activation);

        T New<T>(params object[] own) => ActivatorUtilities.CreateInstance<T>(services, own);
    }

    /// <summary>What the activation does now.</summary>
    public ReplicaActivation Activation { get; }

    /// <summary>What it knows about its group.</summary>
    public PeerRecords Memory { get; }

    /// <summary>Changes the group's members while this replica leads.</summary>
    public GroupAdmission Admission { get; }

    /// <summary>Presents the replica to its group.</summary>
    public GroupEntry Entry { get; }

    /// <inheritdoc cref="ReplicaActivation.Running"/>
    public RunningReplica? Running => Activation.Running;

    /// <summary>Starts, unless the replica belongs on another silo of the datacenter.</summary>
    public async Task StartAsync()
    {
        // Silos remember where a grain was and continue to send there, which makes Orleans activate it there again. Deactivating forwards
        // the waiting messages to the right silo, and informs their senders. Without this, a refused replica would take its home's
        // messages, and two silos with one store would fence each other in turn.
        if (await Activation.StepAsideIfElsewhereAsync())
        {
            // The caller's silo remembers a former place of this replica.
            Activation.TellPlace();
        }
        else if (!mustNotStart)
        {
            life = RunAsync();
        }
    }

    /// <summary>Prevents the start. Waits for nothing: what runs may need the activation's scheduler, which has stopped.</summary>
    public void PreventStart() => mustNotStart = true;

    public async ValueTask DisposeAsync()
    {
        await Activation.CloseAsync();
        await life;
        broken.Remove(Activation.Address);
        await Memory.SaveAsync();
        Activation.Dispose();
    }

    private async Task RunAsync()
    {
        // The request that has activated the replica ends, but not what begins here. It has neither the trace nor the ticket of the caller.
        Activity.Current = null;
        RequestContext.Clear();
        try
        {
            while (await opener.OpenAsync() is { } result)
            {
                var end = result is Opened opened ? await TakePartAsync(opened) : result;
                if (end is StoreAway or NotYet)
                {
                    // While the store is unavailable, the opener waits for it.
                    await Activation.PauseAsync(end is StoreAway ? RetryOfStore : Retry);
                    continue;
                }

                if (end is KeyspaceDropped && Activation.MayReturn)
                {
                    // The silo may be restarted before the keyspace is restored.
                    await Memory.SaveAsync();
                }

                if (end is MovedAway or KeyspaceDropped)
                {
                    Memory.Abandon();
                }

                if (end is not null)
                {
                    await farewell.EndAsync(end);
                }

                return;
            }
        }
        catch (OperationCanceledException) when (Activation.Closing.IsCancellationRequested)
        {
            Activation.EndRun();
            Activation.Enter(ReplicaPhase.Stopped, Activation.Detail);
        }
        catch (Exception exception)
        {
            var isOutOfMemory = exception.GetBaseException() is OutOfMemoryException;
            broken.Add(Activation.Address, isOutOfMemory);
            Activation.EndRun();
            Activation.Enter(ReplicaPhase.Stopped, exception.Message);
            if (isOutOfMemory)
            {
                PumpLog.OutOfMemory(logger, Activation.Address, Storage.ProcessLimits.HeapBytes >> 20);
            }
            else
            {
                LogNotOpened(logger, Activation.Address, exception);
            }
        }
    }

    /// <summary>Enters the group, and runs the replica.</summary>
    /// <returns>
    /// Null if this activation ends. <see cref="NotHere"/> if the replica must not continue here. <see cref="KeyspaceDropped"/> if it must
    /// not continue anywhere. <see cref="NotYet"/> or <see cref="StoreAway"/> if the replica must be opened again.
    /// </returns>
    private async Task<OpenResult?> TakePartAsync(Opened opened)
    {
        var isRunning = false;
        try
        {
            await Memory.LoadAsync(opened);
            var entered = await Entry.EnterAsync(opened);
            isRunning = entered is Opened;
            return isRunning ? await RunPumpAsync(opened) : entered;
        }
        catch (Storage.StoreUnavailableException exception)
        {
            return new StoreAway(exception.Message);
        }
        finally
        {
            await Entry.DisposeAsync();
            if (!isRunning)
            {
                await opened.Storage.DisposeAsync();
            }
        }
    }

    private async Task<OpenResult?> RunPumpAsync(Opened opened)
    {
        var address = Activation.Address;
        var replica = pumps.Start(Memory.Self, opened, Memory.Members, logger);
        await using var pump = replica.Pump;
        Activation.Run(replica);
        var dropped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var dropping = policies.WhenDropped(address.Shard.Keyspace, () => dropped.TrySetResult());
        locals.Add(address, replica);
        NotHere? successor;
        try
        {
            successor = await RunUntilReplacedAsync(replica, Task.WhenAny(pump.Completion, Entry.Refused, dropped.Task, replica.Left));
        }
        finally
        {
            locals.Remove(address, replica);
        }

        Memory.Follow();
        Activation.EndRun();
        if (dropped.Task.IsCompleted)
        {
            return Activation.Drop;
        }

        if (Entry.Refused is { IsCompleted: true } refused)
        {
            return await await refused;
        }

        if (successor is not null)
        {
            return successor;
        }

        if (replica.Left.IsCompleted)
        {
            // The silo that runs it now has the same store.
            Memory.Abandon();
            Activation.Enter(ReplicaPhase.Stopped, "another silo runs it");
            Activation.Deactivate();
            return null;
        }

        var stop = await pump.Completion;
        Activation.Enter(ReplicaPhase.Stopped, stop.Detail);
        if (stop.Reason == PumpStopReason.Fenced)
        {
            // Do not overwrite what the later opening has heard since.
            Memory.Abandon();
            Activation.Deactivate();
            return null;
        }

        if (stop.Reason is PumpStopReason.Broken or PumpStopReason.StoreFailed or PumpStopReason.OutOfMemory)
        {
            // Stay stopped, visibly, until somebody examines it and restarts the process.
            broken.Add(address, stop.Reason == PumpStopReason.OutOfMemory);
            return null;
        }

        return stop.Reason == PumpStopReason.StoreUnavailable ? new StoreAway(stop.Detail) : new NotYet(stop.Detail);
    }

    // Waits until something ends the opening. Returns the reason if it is that another store has replaced this one: its group has removed
    // this member, and sends it nothing any more.
    private async Task<NotHere?> RunUntilReplacedAsync(RunningReplica replica, Task ended)
    {
        var removal = new RemovalCheck(Activation.Address, claims, Activation.StepAsideIfElsewhereAsync, Entry.PresentToAll);
        var changed = Memory.Members.WhenChangedAsync();
        Entry.PresentToLaterMembers();
        while (await Task.WhenAny(ended, replica.WhenAloneAsync(), changed).WaitAsync(Activation.Closing) is var first && first != ended)
        {
            if (first == changed)
            {
                changed = Memory.Members.WhenChangedAsync();
                Entry.PresentToLaterMembers();
            }
            else if (await removal.RunAsync(replica.HasLeft, Memory.HasOnlySeat) is { } successor)
            {
                return successor;
            }
        }

        return null;
    }

    [LoggerMessage(1061, LogLevel.Error, "Replica {Replica} could not be opened")]
    private static partial void LogNotOpened(ILogger logger, ReplicaAddress replica, Exception exception);
}
