using System.Collections.Immutable;
using Orleans.Runtime.Placement;
using Orleans.Serialization.Invocation;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>A request on its way through one cluster.</summary>
internal sealed record GrainMessage(
    ModelRequest Request, ushort Version, KeyValuePair<string, object>[] Context, TimeSpan ExpiresAt, Action<Response> Answer);

/// <summary>Orleans has found no silo for a request.</summary>
internal sealed class UnplacedException(ModelRequest request) : OrleansException("no silo can take the grain")
{
    public ModelRequest Request => request;
}

/// <summary>Orleans' membership, directory, placement and messaging. Unlike Orleans, it forwards a message until that expires.</summary>
internal sealed class ModelCluster(GrainWorld world, int number) : IClusterMembershipService
{
    private readonly List<ModelSilo> members = [];
    private readonly Dictionary<GrainId, ModelActivation> directory = [];

    public int Number => number;

    public string Name { get; } = $"dc{number}";

    /// <summary>Until then, it has no links to the other clusters.</summary>
    public TimeSpan CutUntil { get; set; }

    /// <summary>What its next silos have for <see cref="ModelSilo.HasCopies"/>.</summary>
    public bool HasCopies { get; set; }

    /// <summary>Says whether a probe of the first silo cannot reach the second. Calls to grains still arrive.</summary>
    public Func<ModelSilo, ModelSilo, bool> IsCut { get; set; } = static (_, _) => false;

    /// <summary>Gets each silo that the product declares dead.</summary>
    public Action<ModelSilo> OnEviction { get; set; } = static silo => throw new NotSupportedException($"nothing may evict {silo}");

    public IReadOnlyList<ModelSilo> Members => members;

    public ClusterMembershipSnapshot CurrentSnapshot { get; private set; } = null!;

    public IAsyncEnumerable<ClusterMembershipSnapshot> MembershipUpdates => throw new NotSupportedException();

    public static void Import(KeyValuePair<string, object>[] context)
    {
        RequestContext.Clear();
        Array.ForEach(context, static entry => RequestContext.Set(entry.Key, entry.Value));
    }

    public ValueTask Refresh(MembershipVersion minimumVersion, CancellationToken cancellationToken) => ValueTask.CompletedTask;

    public Task<bool> TryKill(SiloAddress siloAddress)
    {
        var silo = world.Silos.Single(one => one.Address.Equals(siloAddress));
        world.Events.After(4 * world.NextLatency(), () => OnEviction(silo));
        return Task.FromResult(true);
    }

    public void StartSilo(ushort version)
    {
        var silo = new ModelSilo(world, this, version);
        members.Add(silo);
        world.Silos.Add(silo);
        SetStatus(silo, SiloStatus.Active);
        world.Watch(silo.StartAsync());
    }

    public void SetStatus(ModelSilo silo, SiloStatus status)
    {
        world.Note($"Silo{status}", silo);
        silo.Status = status;
        if (status == SiloStatus.Dead)
        {
            members.Remove(silo);
            silo.Catalog.ForEach(Unregister);
        }

        CurrentSnapshot = new(
            members.ToImmutableDictionary(static one => one.Address, static one => new ClusterMember(one.Address, one.Status, $"{one}")),
            new(world.NextNumber()));
    }

    public TimeSpan NextLatency() => world.Random.BetweenMilliseconds(0.1, 2);

    /// <summary>Null if the silo cannot take the grain, or if an activation other than the former one is registered.</summary>
    public ModelActivation? TryCreate(ModelSilo silo, GrainId grain, ModelActivation? former = null)
    {
        if (silo.Status != SiloStatus.Active || silo.Find(grain) is not null || directory.GetValueOrDefault(grain) != former)
        {
            return null;
        }

        var activation = directory[grain] = new(world, silo, grain);
        silo.Catalog.Add(activation);
        return activation;
    }

    public void Unregister(ModelActivation activation)
    {
        if (directory.GetValueOrDefault(activation.GrainId) == activation)
        {
            directory.Remove(activation.GrainId);
        }
    }

    public ModelSilo? Place(ushort version, KeyValuePair<string, object>[] context)
    {
        var hint = Array.Find(context, static entry => entry.Key == IPlacementDirector.PlacementHintKey).Value;
        var compatible = members.FindAll(silo => silo.Status == SiloStatus.Active && silo.Version >= version);
        return compatible is [] ? null : compatible.Find(silo => silo.Address.Equals(hint)) ?? world.Random.Pick(compatible);
    }

    public Task<Response> SendAsync(ModelSilo from, ModelRequest request, ushort version, TimeSpan timeout)
    {
        var answer = new TaskCompletionSource<Response>();
        from.Clock.Post(timeout, () => answer.TrySetResult(Response.FromException(new TimeoutException("Orleans has no response"))));
        Forward(from, new(request, version, [.. RequestContext.Entries], world.Now + timeout, Answer));
        return answer.Task;

        void Answer(Response response) => from.Clock.Post(NextLatency(), () => answer.TrySetResult(response));
    }

    public void Forward(ModelSilo from, GrainMessage message)
    {
        var grain = message.Request.Target;
        var known = from.Find(grain) ?? directory.GetValueOrDefault(grain);
        if ((known?.Silo ?? Place(message.Version, message.Context)) is { } silo)
        {
            silo.Clock.Post(NextLatency(), () => Receive(silo, message));
        }
        else
        {
            message.Answer(Response.FromException(new UnplacedException(message.Request)));
        }
    }

    private void Receive(ModelSilo silo, GrainMessage message)
    {
        if (world.Now > message.ExpiresAt)
        {
            return;
        }

        if (silo.Find(message.Request.Target) is { } existing)
        {
            existing.ReceiveMessage(message);
        }
        else if (TryCreate(silo, message.Request.Target) is { } created)
        {
            created.ReceiveMessage(message);
            created.Activate(new(message.Context));
        }
        else
        {
            Forward(silo, message);
        }
    }
}
