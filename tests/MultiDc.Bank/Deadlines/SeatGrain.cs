using System.Diagnostics;
using MultiDc.OrleansProviders;

namespace MultiDc.Bank.Deadlines;

internal interface ISeatGrain : IGrainWithStringKey
{
    Task HoldAsync(string id, DateTimeOffset until);

    Task PayAsync(string id);

    /// <summary>How often each hold has expired, or -1 if it was paid first.</summary>
    Task<Dictionary<string, int>> ReadAsync();
}

/// <summary>The file of events of <c>multidc drill deadlines</c>. Each line is "KIND ID NUMBER...".</summary>
internal sealed record SeatEvents(TextWriter File);

/// <summary>Its handler counts without looking at the state, so that the count shows any run that should not have happened.</summary>
internal sealed class SeatGrain([PersistentState("holds")] IPersistentState<Dictionary<string, int>> holds, SeatEvents events)
    : Grain, ISeatGrain, IDeadlineHandler
{
    private const int Paid = -1;

    public Task HoldAsync(string id, DateTimeOffset until) => holds.WriteStateAsync(() => holds.State[id] = 0, Deadline.At(id, until));

    public Task PayAsync(string id) =>
        holds.WriteStateAsync(() => holds.State[id] = holds.State[id] == 0 ? Paid : holds.State[id], Deadline.Cancel(id));

    public Task<Dictionary<string, int>> ReadAsync() => Task.FromResult(holds.State);

    public Task OnDeadlineAsync(DueDeadline deadline, CancellationToken cancellationToken)
    {
        events.File.WriteLine($"ran {deadline.Name} {DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()} {Stopwatch.GetTimestamp()}");
        return holds.WriteStateAsync(() => holds.State[deadline.Name] = Math.Max(0, holds.State[deadline.Name]) + 1, deadline.Done());
    }
}
