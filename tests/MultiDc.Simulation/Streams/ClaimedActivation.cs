using MultiDc.Client;
using MultiDc.Simulation.GlobalGrains;

namespace MultiDc.Simulation.Streams;

/// <summary>An activation of a global grain, from its claim to the release.</summary>
internal abstract class ClaimedActivation
{
    private readonly TaskCompletionSource deactivated = new();
    private readonly int lease;
    private int calls;

    protected ClaimedActivation(StreamWorld world, StreamProcess silo, GrainId id)
    {
        World = world;
        Silo = silo;
        lease = silo.Lease;
        Id = id;
        ClaimKey = GrainWorld.Keys.Owner(id);
        world.Store.Write(Do.Put(ClaimKey, silo.Name));
        Claim = world.Store.Revision.Value;
    }

    public StreamProcess Silo { get; }

    public ulong Claim { get; }

    /// <summary>False while its claim is on the way. That takes time only with a fixed latency.</summary>
    public bool HasStarted { get; set; }

    public bool HasClaim => Silo.Lease == lease && !Deactivated.IsCompleted;

    protected StreamWorld World { get; }

    protected GrainId Id { get; }

    protected string ClaimKey { get; }

    protected bool IsDeactivating { get; private set; }

    protected Task Deactivated => deactivated.Task;

    public abstract void Start();

    public bool TryBeginCall()
    {
        if (IsDeactivating || !HasClaim)
        {
            return false;
        }

        calls++;
        return true;
    }

    public void EndCall()
    {
        calls--;
        EndIfUnused();
    }

    public void Deactivate(string reason)
    {
        if (!IsDeactivating)
        {
            World.Note("Deactivating", this, reason);
            IsDeactivating = true;
            EndIfUnused();
        }
    }

    public override string ToString() => $"{Id}@{Silo}#{Claim}";

    protected abstract Task OnDeactivateAsync();

    private void EndIfUnused()
    {
        if (IsDeactivating && calls == 0)
        {
            Silo.Detach(EndAsync);
        }
    }

    private async Task EndAsync()
    {
        await OnDeactivateAsync();
        await Task.Delay(World.NextLatency(), Silo.Clock);
        if (World.Orleans.Owners.GetValueOrDefault(Id) == this)
        {
            World.Orleans.Owners.Remove(Id);
            World.Store.Write(Do.Delete(ClaimKey));
        }

        deactivated.SetResult();
    }
}
