using MultiDc.Client;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.Deadlines.Runtime;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Simulation.GlobalGrains;
using Orleans.Storage;
using Deadline = MultiDc.OrleansProviders.Deadline;

namespace MultiDc.Simulation.Deadlines;

/// <summary>An activation of a reentrant global grain. As in Orleans, its writes are queued, and waiting ones are merged.</summary>
internal sealed class ModelOrder : IDeadlineOwner
{
    private readonly DeadlineWorld world;
    private readonly string lease;
    private readonly string key;
    private OrderState state = new([], [], []);
    private ulong revision;
    private Task? loading;
    private Task lastWrite = Task.CompletedTask;
    private Task? waitingWrite;
    private int calls;
    private bool isLeaving;
    private bool hasEnded;

    public ModelOrder(DeadlineWorld world, DeadlineSilo silo, GrainId grain)
    {
        this.world = world;
        Silo = silo;
        Grain = grain;
        lease = silo.Record.Id;
        key = DeadlineLedger.StateKeyOf(grain);
        world.Store.Write(Do.Put(GrainWorld.Keys.Owner(grain), $"{silo}"));
        Claim = world.Store.Revision.Value;
        Deadlines = new(this, silo.Timers, world.NewId);
    }

    public DeadlineSilo Silo { get; }

    public GrainId Grain { get; }

    public ulong Claim { get; }

    public GrainDeadlines Deadlines { get; }

    public bool HasClaim => !hasEnded && Silo.HasLeaseInStore && Silo.Record.Id == lease;

    public bool IsValid => !hasEnded && Silo.Lease == lease;

    public bool TakesCalls => IsValid && !isLeaving;

    public void Deactivate()
    {
        isLeaving = true;
        EndIfUnused();
    }

    public async Task<T> ServeAsync<T>(Func<ModelOrder, Task<T>> call)
    {
        if (!TakesCalls)
        {
            throw new TimeoutException("the activation has ended");
        }

        calls++;
        try
        {
            await (loading ??= LoadAsync());
            return await call(this);
        }
        catch (Exception exception) when (exception is InconsistentStateException || loading is { IsFaulted: true })
        {
            isLeaving = true;
            throw;
        }
        finally
        {
            calls--;
            EndIfUnused();
        }
    }

    public async Task<bool> ChangeAsync(Request request)
    {
        var deadline = request.Time is { } time ? Deadline.At(request.Name, time) : Deadline.Cancel(request.Name);
        await WriteAsync(deadline, () =>
        {
            world.Ledger.OnChange(request);
            state.Stored.Add(request.Number);
            state.Open.Remove(request.Name);
            if (request.Time is not null)
            {
                state.Open.Add(request.Name, request.Number);
            }
        });
        world.Ledger.OnAcknowledged(request);
        return true;
    }

    /// <summary>A call that writes the state without a deadline.</summary>
    public async Task<bool> TouchAsync()
    {
        await WriteStateAsync();
        return true;
    }

    public async Task HandleAsync(DueDeadline deadline)
    {
        var request = world.Ledger.OnHandlerBegins(deadline, Silo);
        if (world.Now < request.FailsUntil)
        {
            await Silo.Clock.SleepAsync(0, request.Hangs ? 60_000 : 5);
            throw new HandlerException();
        }

        if (request.Style == Style.Done)
        {
            await WriteAsync(deadline.Done(), Handle);
        }
        else if (request.Style == Style.PlainWrite && state.Open.GetValueOrDefault(request.Name) == request.Number)
        {
            Handle();
            await WriteStateAsync();
        }

        request.HasReturned = true;

        void Handle()
        {
            state.Open.Remove(request.Name);
            state.Handled.Add(request.Number);
        }
    }

    private void EndIfUnused() => hasEnded |= isLeaving && calls == 0;

    private async Task LoadAsync()
    {
        if (await Silo.Keyspace.GetEntryAsync(key) is { } entry)
        {
            revision = entry.ModifyRevision.Value;
            state = StoredValue.JsonOf<OrderState>(entry);
        }
    }

    private Task WriteAsync(Deadline deadline, Action change) => Deadlines.ChangeAsync(Deadlines.Prepare(key, false, [deadline]), () =>
    {
        change();
        return WriteStateAsync();
    });

    private Task WriteStateAsync() => waitingWrite ??= lastWrite = WriteAfterAsync(lastWrite);

    private async Task WriteAfterAsync(Task predecessor)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(1), Silo.Clock);
        await predecessor.FailureAsync();
        waitingWrite = null;
        await Deadlines.WriteAsync(new(key, new(revision, null), StoredValue.OfJson(state)), StoreAsync);
    }

    private async Task<StateETag> StoreAsync(StateChange change)
    {
        var write = Silo.Keyspace.BatchAsync(
            [Conditions.Is(key, change.ETag.Revision), Conditions.Is(GrainWorld.Keys.Owner(Grain), Claim), .. change.If],
            [Do.PutBytes(key, change.Content), .. change.Then]);
        if (await write.FailureAsync() is MultiDcOutcomeUnknownException || !(await write).Succeeded)
        {
            throw new InconsistentStateException("the state may have changed");
        }

        revision = (await write).Revision.Value;
        return new(revision, null);
    }
}
