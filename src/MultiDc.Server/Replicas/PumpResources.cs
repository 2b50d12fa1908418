using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Replicas;

/// <summary>What all pumps of a silo share: threads, ticks, the network, and the bounds of their memory and their refills.</summary>
internal sealed record PumpResources(
    PumpScheduler Scheduler, ITickSource Ticks, IRaftTransport Transport, LogBudget Log, HistoryBudget History, RefillBudget Refills,
    RefillRate RefillRate);
