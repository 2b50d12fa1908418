using MultiDc.Ring;
using MultiDc.Server.Control;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Tests.Founding;

/// <summary>Whether a silo can be forgotten, and which store it had.</summary>
public sealed class RetirementPlanTests
{
    private static readonly DatacenterId Here = new("dc1");
    private static readonly Guid Lost = new(1, 0, 0, new byte[8]);
    private static readonly Guid Second = new(2, 0, 0, new byte[8]);
    private static readonly Guid Third = new(3, 0, 0, new byte[8]);

    private readonly Dictionary<string, Guid> lastStores = new() { ["a"] = Lost, ["b"] = Second };
    private readonly Dictionary<Guid, string> owners = new() { [Lost] = "dc1/a", [Second] = "dc1/b" };
    private readonly Dictionary<Guid, Guid> successors = [];
    private readonly List<Guid> homes = [Lost, Lost, Second];
    private readonly List<RunningStore> running = [new("b", Second)];
    private readonly List<KeyspaceDescriptor> keyspaces = [new("default", 3, [Here, new("dc2")])];

    [Fact]
    public void A_dead_silos_store_is_retired_once()
    {
        Assert.Equal(new(Lost, false, 2, null), Plan("a"));
        successors[Lost] = ReplicaHomes.NoSuccessor;
        homes.Remove(Lost);
        Assert.Equal(new(Lost, true, 1, null), Plan("a"));

        // Also if nobody could take its place now.
        keyspaces.Add(new("orders", 1, [Here]) { Replicas = [3] });
        Assert.Equal(new(Lost, true, 1, null), Plan("a"));
    }

    [Theory]
    [InlineData(2, "dc1 has 1 silo left and orders needs 2: start one more")]
    [InlineData(3, "dc1 has 1 silo left and orders needs 3: start 2 more")]
    public void Enough_silos_must_be_left(int replicas, string why)
    {
        keyspaces.Add(new("orders", 1, [Here]) { Replicas = [replicas] });
        Assert.Equal(new Rejected(RejectionReason.PreconditionFailed, why), Plan("a").Refusal);
        running.AddRange([new("c", Third), new("d", Guid.NewGuid())]);
        Assert.Null(Plan("a").Refusal);
    }

    [Fact]
    public void Silos_with_one_store_or_a_retired_one_take_no_more_replicas()
    {
        keyspaces.Add(new("orders", 1, [Here]) { Replicas = [2] });
        running.AddRange([new("c", Second), new("d", Third)]);
        Assert.Null(Plan("a").Refusal);
        successors[Third] = ReplicaHomes.NoSuccessor;
        Assert.Contains("dc1 has 1 silo left", Plan("a").Refusal?.Detail);
    }

    [Fact]
    public void A_silo_that_runs_or_whose_store_another_one_has_is_not_lost()
    {
        Refuses("b", RejectionReason.PreconditionFailed, "Orleans lists silo dc1/b as running");
        running.Add(new("c", Lost));
        Refuses("a", RejectionReason.PreconditionFailed, "silo dc1/c has the store of silo dc1/a");
        running[^1] = new("c", null);
        Refuses("a", RejectionReason.Unavailable, "silo dc1/c does not say which store it has");
    }

    [Fact]
    public void A_store_that_moved_belongs_to_its_last_silo()
    {
        owners[Lost] = "dc1/c";
        lastStores["c"] = Lost;
        Refuses("a", RejectionReason.PreconditionFailed, "the store of silo dc1/a moved to silo dc1/c");
        Assert.Equal(Lost, Plan("c").StoreId);
    }

    [Fact]
    public void A_silo_that_lost_a_disk_before_is_known_by_its_next_store()
    {
        successors[Lost] = Third;
        owners[Third] = "dc1/a";
        homes.Add(Third);
        Assert.Equal(new(Third, false, 1, null), Plan("a"));
    }

    [Fact]
    public void A_store_that_was_never_registered_is_found_among_the_homes()
    {
        homes.Add(Third);
        Refuses(
            "x", RejectionReason.InvalidArgument,
            $"there is no silo dc1/x. There are dc1/a, dc1/b. Silos that were never registered are named by their stores: dc1/{Third}");
        Assert.Equal(new(Third, false, 1, null), Plan($"{Third}"));
        successors[Third] = ReplicaHomes.NoSuccessor;
        Assert.Equal(new(Third, true, 1, null), Plan($"{Third}"));

        // It has only not been registered yet.
        successors.Clear();
        running.Add(new("c", Third));
        Refuses($"{Third}", RejectionReason.InvalidArgument, "There are dc1/a, dc1/b, dc1/c");
        Refuses($"{Second}", RejectionReason.InvalidArgument, "there is no silo");
    }

    [Fact]
    public void A_name_may_begin_with_the_datacenter()
    {
        (lastStores["dc1/c"], owners[Third]) = (Third, "dc1/dc1/c");
        Assert.Equal(Third, Plan("c").StoreId);
        Assert.Null(Plan("c").Refusal);
        running.Add(new("dc1/c", Third));
        Refuses("c", RejectionReason.PreconditionFailed, "Orleans lists silo dc1/c as running");
    }

    [Fact]
    public void A_silo_is_removed_when_it_was_drained_and_has_no_replicas()
    {
        running.Add(new("a", Lost));
        Assert.Contains("runs and takes replicas", Remove("a").Refusal?.Detail);
        Assert.Contains("silo dc1/a still has 2 replicas", Remove("a", "a").Refusal?.Detail);
        homes.RemoveAll(static home => home == Lost);
        Assert.Equal(new(Lost, false, 0, null), Remove("a", "a"));

        // Also when it was stopped before. But one that the others need is not drained, and must stay.
        running.RemoveAt(1);
        Assert.Equal(new(Lost, false, 0, null), Remove("a"));
        keyspaces.Add(new("orders", 1, [Here]) { Replicas = [2] });
        Assert.Contains("start one more", Remove("a").Refusal?.Detail);

        running.AddRange([new("c", Second), new("d", Third)]);
        Assert.Contains("silos dc1/c and dc1/b share a store. Stop dc1/c", Remove("c", "c").Refusal?.Detail);
        successors[Lost] = ReplicaHomes.NoSuccessor;
        Assert.True(Remove("a").IsDone);
    }

    private void Refuses(string silo, RejectionReason reason, string why)
    {
        var refusal = Plan(silo).Refusal;
        Assert.Equal(reason, refusal?.Reason);
        Assert.Contains(why, refusal?.Detail);
    }

    private RetirementPlan Remove(string silo, params string[] drained) => Plan(silo, drained);

    private RetirementPlan Plan(string silo, string[]? drained = null)
    {
        var byReplica = homes.Index().ToDictionary(static home => $"default/{home.Index}@dc1", static home => home.Item);
        return RetirementPlan.For(Here, silo, new(lastStores, owners, successors, byReplica), running, keyspaces, drained);
    }
}
