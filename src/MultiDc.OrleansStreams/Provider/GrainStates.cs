using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansStreams.Runtime;
using Orleans.Metadata;
using Orleans.Storage;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Finds the outbox of an activation, and keeps state that was not saved from outliving its events or its failed write.</summary>
internal sealed class GrainStates(IServiceProvider services) : IConfigureGrainContextProvider, IConfigureGrainContext
{
    private const string StatelessWorkerPlacement = "StatelessWorkerPlacement";

    private DeclaredStates Declared => field ??= new(services);

    /// <summary>A grain that has migrated has not read its state, so the storage has not given it an outbox yet.</summary>
    public GrainOutbox? FindOutbox(IGrainContext grain) => (GrainOutbox?)(grain.GetComponent<IStateOutbox>()
        ?? PlainStatesOf(grain).Select(state => OutboxOf(state, grain)).FirstOrDefault(static outbox => outbox is not null));

    /// <summary>True if the grain's memory may have changes that the store lacks, after its handler has thrown this exception.</summary>
    public bool MayBeStale(IGrainContext grain, Exception exception)
    {
        if (exception is InconsistentStateException || grain.GetComponent<IStateOutbox>() is GrainOutbox { HasUnsavedChanges: true })
        {
            return true;
        }

        // Other storages do not report their failures, but Orleans always throws them as this type.
        return exception is OrleansException && PlainStatesOf(grain).Any(state => OutboxOf(state, grain) is null);
    }

    public bool TryGetConfigurator(
        GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator)
    {
        configurator = this;
        return properties.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.PlacementStrategy) != StatelessWorkerPlacement;
    }

    public void Configure(IGrainContext context) => context.ObservableLifecycle.AddMigrationParticipant(new MigrationGuard(context));

    private IEnumerable<DeclaredState> PlainStatesOf(IGrainContext grain) =>
        (Declared.Of(grain.GrainId) ?? []).Where(static state => !state.IsJournal && !OrleansTypes.IsTransactionalState(state.Stored));

    private IStateOutbox? OutboxOf(DeclaredState state, IGrainContext grain) =>
        (services.GetKeyedService<IGrainStorage>(state.Storage) as MultiDcGrainStorage)?.Outboxes.Of(state.Stored, grain);

    // A migration cannot be canceled. But this participant precedes the states, and Orleans skips the rest when one throws.
    private sealed class MigrationGuard(IGrainContext grain) : IGrainMigrationParticipant
    {
        public void OnDehydrate(IDehydrationContext dehydrationContext)
        {
            if (grain.GetComponent<IStateOutbox>() is GrainOutbox { IsInUse: true, HasUnsavedChanges: true }
                || grain.GetComponent<IStreamExtension>() is GrainConsumer { HasStaleState: true })
            {
                throw new InvalidOperationException(
                    $"Grain {grain.GrainId} has unsaved changes that belong to stream events. It reads its state again after migrating.");
            }
        }

        public void OnRehydrate(IRehydrationContext rehydrationContext)
        {
        }
    }
}
