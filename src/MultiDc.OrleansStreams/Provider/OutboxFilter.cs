using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>
/// Keeps the events of a failed call from being published by a later write. Timers, reminders and extensions pass through call filters
/// too. It is the innermost filter, because the application's filters may hide an exception or repeat the call.
/// </summary>
internal sealed class OutboxFilter(IServiceProvider services) : IIncomingGrainCallFilter, ILifecycleParticipant<ISiloLifecycle>
{
    // An enumerator keeps running between the calls that poll it, so the polls of an activation count as one call.
    private readonly ConditionalWeakTable<IGrainContext, OutboxCall> enumerations = [];

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(nameof(OutboxFilter), ServiceLifecycleStage.First, _ =>
    {
        OrleansRuntime.IncomingFiltersOf(services).Add(this);
        return Task.CompletedTask;
    });

    public Task Invoke(IIncomingGrainCallContext context) => context.TargetId.IsSystemTarget() ? context.Invoke() : WatchAsync(context);

    private static bool IsEnumeration(IGrainCallContext context) =>
        context.Request.GetInterfaceType() == typeof(IAsyncEnumerableGrainExtension);

    // Orleans returns the exceptions of enumerators and transactions in the response, instead of throwing them.
    private static bool HasFailureInResponse(IGrainCallContext context)
    {
        if (IsEnumeration(context))
        {
            return context.Result is ValueTuple<EnumerationResult, object>(EnumerationResult.Error or EnumerationResult.Canceled, _);
        }

        return OrleansTransactions.HasFailed(context.Response!);
    }

    private async Task WatchAsync(IIncomingGrainCallContext context)
    {
        var grain = context.TargetContext;
        var call = IsEnumeration(context) ? enumerations.GetValue(grain, static owner => new(owner)) : new(grain);
        call.Enter();
        try
        {
            await context.Invoke();
        }
        catch (Exception)
        {
            call.End(hasFailed: true);
            throw;
        }

        if (call.HasUnwrittenEvents)
        {
            call.End(HasFailureInResponse(context));
        }
    }
}
