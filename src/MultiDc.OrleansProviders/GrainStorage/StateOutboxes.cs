using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.Deadlines.Hosting;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>The stream events or the deadlines that an activation stores with its next write.</summary>
internal interface IStateOutbox
{
    /// <summary>True if something waits for a write, or a write has failed.</summary>
    bool HasUnsavedChanges { get; }

    /// <summary>A state was read again, so the changes that belong to the waiting entries are gone.</summary>
    void OnRead(string stateKey);

    /// <summary>A write has failed, possibly before it reached <see cref="WriteAsync"/>.</summary>
    void OnWriteFailed(string stateKey);

    /// <summary>Adds the waiting entries to a change, and writes it. It takes them before its first await.</summary>
    Task<StateETag> WriteAsync(StateChange change, Func<StateChange, Task<StateETag>> write);
}

/// <summary>Registered only in a silo with MultiDc streams.</summary>
internal delegate IStateOutbox StateOutboxFactory(IGrainContext activation);

/// <summary>Gives an outbox to each activation that has a plain state in the keyspace of streams.</summary>
internal sealed class StateOutboxes(IServiceProvider services, MultiDcStorageOptions storage)
{
    private readonly Lazy<StateOutboxFactory?> factory = new(() =>
        SharesPlace(services, storage) ? services.GetService<StateOutboxFactory>() : null);

    private readonly Lazy<bool> takesDeadlines = new(() => SharesPlace(services, storage));

    public bool TakesDeadlines => takesDeadlines.Value;

    /// <summary>Null unless the grain can have deadlines. Its handler must also know of writes that failed before it first ran.</summary>
    public IStateOutbox? DeadlinesOf(IGrainContext? activation) =>
        activation is { GrainInstance: IDeadlineHandler } && activation.GetComponent<Ownership>() is not null && TakesDeadlines
            ? DeadlineAccess.Of(activation)
            : null;

    public IStateOutbox? Of<TState>(IGrainContext? activation) => Of(typeof(TState), activation);

    /// <summary>Null for transactional state and journals, whose writes do not correspond to the grain's own changes.</summary>
    public IStateOutbox? Of(Type state, IGrainContext? activation)
    {
        if (activation is null || factory.Value is not { } create
            || OrleansTypes.IsJournal(state) || OrleansTypes.IsTransactionalState(state))
        {
            return null;
        }

        if (activation.GetComponent<IStateOutbox>() is not { } outbox)
        {
            outbox = create(activation);
            activation.SetComponent(outbox);
        }

        return outbox;
    }

    private static bool SharesPlace(IServiceProvider services, MultiDcStorageOptions storage) =>
        services.GetService<OwnershipOptions>() is { } place && place.SharesKeysWith(storage, services)
        && new ProviderConnection(services, place).Client == new ProviderConnection(services, storage).Client;
}
