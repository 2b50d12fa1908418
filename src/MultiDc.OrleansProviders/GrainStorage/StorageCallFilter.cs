using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Metadata;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Passes calls through an activation's <see cref="JournalFailure"/> and <see cref="TransactionFence"/>, if it has them.</summary>
internal sealed class StorageCallFilter(IServiceProvider services, ILogger<MultiDcGrainStorage> logger)
    : IIncomingGrainCallFilter, IConfigureGrainContextProvider
{
    public Task Invoke(IIncomingGrainCallContext context) =>
        context.TargetContext.GetComponent<JournalFailure>() is { } journal ? WatchAsync(journal, context) : FenceAsync(context);

    public bool TryGetConfigurator(
        GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator)
    {
        configurator = services.GetRequiredService<GrainClassMap>().TryGetGrainClass(grainType, out var type)
            ? new Configurator(type, logger)
            : null;
        return configurator is not null;
    }

    private static Task WatchAsync(JournalFailure journal, IIncomingGrainCallContext call) => journal.WatchAsync(() => FenceAsync(call));

    private static Task FenceAsync(IIncomingGrainCallContext call) =>
        call.TargetContext.GetComponent<TransactionFence>()?.InvokeAsync(call) ?? call.Invoke();

    private sealed class Configurator(Type grain, ILogger logger) : IConfigureGrainContext
    {
        private readonly bool isJournaled = OrleansTypes.IsJournaled(grain);

        private readonly bool isTransactional = grain.GetConstructors().SelectMany(static one => one.GetParameters())
            .Any(static parameter => OrleansTypes.IsOfTransactions(parameter.ParameterType));

        public void Configure(IGrainContext context)
        {
            if (isJournaled)
            {
                context.SetComponent(new JournalFailure(context, logger));
            }

            if (isTransactional)
            {
                context.ObservableLifecycle.Subscribe(
                    nameof(TransactionFence), GrainLifecycleStage.First, static _ => Task.CompletedTask,
                    stop => context.GetComponent<TransactionFence>()?.ReleaseAsync(stop) ?? Task.CompletedTask);
            }
        }
    }
}
