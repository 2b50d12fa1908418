using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>One store, and the Orleans clusters of an application.</summary>
internal sealed class GrainWorld : ModelWorld
{
    public const string Application = "shop";

    public static readonly ApplicationKeys Keys = new(Application);

    public static readonly string[] Types = ["cart", "stock"];

    /// <summary>A grain waits only for later ones, so the application has no deadlock of its own.</summary>
    public static readonly GrainId[] Grains =
        [GrainId.Create("cart", "0"), GrainId.Create("cart", "1"), GrainId.Create("stock", "2"), GrainId.Create("stock", "3")];

    public GrainWorld(ulong seed, TextWriter? log, GrainRunPlan? plan = null)
        : base(seed, log)
    {
        Plan = plan ?? GrainRunPlan.Draw(seed, Random.Branch(1));
        Ledger = new(this);
        CachedReads = new(this);
        Store.LeaseExpired += Ledger.CheckLeases;
        Clusters = [.. Plan.Silos.Select((_, number) => new ModelCluster(this, number))];
    }

    public GrainRunPlan Plan { get; }

    public GrainLedger Ledger { get; }

    public CachedReads CachedReads { get; }

    public ModelCluster[] Clusters { get; }

    /// <summary>All silos that were ever started.</summary>
    public List<ModelSilo> Silos { get; } = [];

    /// <summary>Each says whether the first silo cannot connect to the second, which is in another cluster.</summary>
    public List<Func<ModelSilo, ModelSilo, bool>> BrokenLinks { get; } = [];

    public override TimeSpan ReplicaLag => Plan.ReplicaLag;

    public override TimeSpan NextLatency() => FixedLatency ?? Random.Between(Plan.Latency / 10, Plan.Latency);

    public ModelActivation? OwnerOf(GrainId grain) =>
        Silos.Select(silo => silo.Find(grain)).FirstOrDefault(static one => one?.Ownership is { Revision: > 0, IsValid: true });

    public ModelSilo? PickSilo() => Silos.FindAll(static silo => !silo.Clock.IsKilled) is [_, ..] live ? Random.Pick(live) : null;
}
