using MultiDc.OrleansProviders;

namespace MultiDc.Upgrade.Frozen;

internal interface IHoldGrain : IGrainWithStringKey
{
    Task HoldAsync();

    Task<string> ListAsync();
}

/// <summary>Its deadline is overdue at once, but only a program that reads the data can handle it.</summary>
internal sealed class HoldGrain([PersistentState("handled")] IPersistentState<List<string>> handled, GrainData data)
    : Grain, IHoldGrain, IDeadlineHandler
{
    public Task HoldAsync() => handled.WriteStateAsync(handled.State.Clear, Deadline.At("expire", new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero)));

    public Task<string> ListAsync() => Task.FromResult(string.Join(", ", handled.State));

    public Task OnDeadlineAsync(DueDeadline deadline, CancellationToken cancellationToken) => data.IsStoring
        ? throw new InvalidOperationException("The deadline must stay in the store.")
        : handled.WriteStateAsync(() => handled.State.Add($"{deadline.Name} at {deadline.DueAt:u}"), deadline.Done());
}
