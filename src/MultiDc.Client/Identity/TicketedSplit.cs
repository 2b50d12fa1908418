using MultiDc.Grains;

namespace MultiDc.Client.Identity;

/// <summary>Shows the user's ticket with each call.</summary>
internal sealed class TicketedSplit(ISplitGrain inner, ITicketSource tickets) : ISplitGrain
{
    public Task<SplitReport> PlanSplitAsync(string keyspace, SplitOrder order) => ShowAsync(() => inner.PlanSplitAsync(keyspace, order));

    public Task<SplitReport> BeginSplitAsync(string keyspace, SplitOrder order) => ShowAsync(() => inner.BeginSplitAsync(keyspace, order));

    public Task<SplitReport> CancelSplitAsync(string keyspace) => ShowAsync(() => inner.CancelSplitAsync(keyspace));

    public Task<SplitReport> GetSplitAsync(string keyspace) => ShowAsync(() => inner.GetSplitAsync(keyspace));

    private Task<SplitReport> ShowAsync(Func<Task<SplitReport>> call) => TicketContext.ShowAsync(tickets, call);
}
