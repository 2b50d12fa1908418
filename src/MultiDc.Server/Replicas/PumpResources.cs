using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;

namespace MultiDc.Server.Replicas;

/// <summary>What all pumps of a silo share: threads, ticks, the network, suspicions, and the bounds of memory and refills.</summary>
internal sealed record PumpResources(
    PumpScheduler Scheduler, ITickSource Ticks, IRaftTransport Transport, LogBudget Log, HistoryBudget History, RefillBudget Refills,
    RefillRate RefillRate, ISuspicions Suspicions, LocalStamps Stamps, SiloProbes Probes, SiloJournal Journal, SystemShards Shards,
    BacklogBudget Backlogs, BacklogWindow BacklogWindow, SiloLoad Load, IHistoryCalls HistoryCalls)
{
    public QuickestStores Quickest { get; } = new();

    public CountLanes Counts { get; } = new();

    public ExpiryBudget Expiry { get; } = new();

    public TransactionBudget Transactions { get; } = new();
}
