using System.Diagnostics;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.TestingHost;

namespace MultiDc.Testing.Cluster;

/// <summary>What our own tests ask of a cluster. It holds on machines that stand still, and with elections at the worst moment.</summary>
public static class ClusterSettling
{
    /// <summary>Whether a replica is in its group, or about to be: neither is one that was refused and asks again.</summary>
    public static bool TakesPart(ReplicaStatus status) => status.State is "joining" or "presenting" or "running";

    extension(MultiDcTestCluster cluster)
    {
        /// <summary>The replica grain.</summary>
        internal IReplicaGrain Replica(ReplicaAddress replica) => cluster.Grains.GetGrain<IReplicaGrain>(replica.ToString());

        /// <summary>The replica grain as silos ask it: those of system shards serve nobody else.</summary>
        internal IReplicaGrain ReplicaAsSilo(string replica) => new SignedReplica(
            cluster.Grains.GetGrain<IReplicaGrain>(replica),
            cluster.Silos.First(static silo => silo.IsUp).Services.GetRequiredService<SiloAuthenticator>().Own);

        /// <summary>The addresses of all replicas of keyspace <c>default</c>.</summary>
        public IEnumerable<ReplicaAddress> DefaultReplicas =>
            from number in Enumerable.Range(0, cluster.Options.ShardCount)
            from datacenter in cluster.Options.Datacenters
            select new ReplicaAddress(new("default", number), new(datacenter));

        /// <summary>Waits until the ring as the first datacenter's client sees it is as wanted.</summary>
        public async Task<RingSnapshot> WaitForRingAsync(string what, Func<RingSnapshot, bool> good) => (await cluster.WaitAsync(
            what,
            () => cluster.Client.GetRingAsync(),
            ring => ring is not null && good(ring),
            static ring => ring is null ? "no ring"
                : $"version {ring.Version.Value}: {string.Join(", ", ring.Members.Select(static m => m.Silo))}"))!;

        /// <summary>The shard of keyspace <c>default</c> that a key is in.</summary>
        public ShardId ShardOf(string key) =>
            new KeyspaceDescriptor("default", cluster.Options.ShardCount, []).ShardOf(Encoding.UTF8.GetBytes(key));

        /// <summary>
        /// Changes the ring, again until the outcome is known, and returns that. While the ring's shard elects a leader, or nobody answers
        /// in time, a change is rightly Unknown or refused for now. A keyspace may be created and altered twice without harm, but not
        /// dropped.
        /// </summary>
        public Task<WriteResult> SettledAsync(Func<Task<WriteResult>> change) => cluster.WaitAsync(
            "the outcome of a change of the ring is known", change,
            static outcome => outcome is not (Unknown or Rejected { Reason: RejectionReason.Unavailable or RejectionReason.Overloaded }),
            static outcome => outcome.ToString());

        /// <summary>Creates a keyspace, and waits until the clients of all datacenters know it.</summary>
        public async Task CreateKeyspaceAsync(KeyspaceDescriptor keyspace)
        {
            Assert.IsType<Applied>(await cluster.SettledAsync(() => cluster.Client.CreateKeyspaceAsync(keyspace)));
            await cluster.WaitUntilKnownAsync(keyspace.Name);
        }

        /// <summary>Waits until the clients of all datacenters know a keyspace: each learns of it by itself.</summary>
        public async Task WaitUntilKnownAsync(string keyspace)
        {
            foreach (var client in cluster.Clients.Values)
            {
                await cluster.WaitAsync(
                    $"keyspace {keyspace} is known", () => client.ListKeyspacesAsync(), all => all?.Any(k => k.Name == keyspace) == true,
                    static all => string.Join(", ", all?.Select(static k => k.Group) ?? []));
            }
        }

        /// <summary>
        /// Waits until some replicas were refused, and all others run and follow a leader. A refused replica asks again every few seconds,
        /// and is founding meanwhile. So there may be no moment at which all of them are refused.
        /// </summary>
        /// <param name="what">What is waited for, in words.</param>
        /// <param name="isRefused">Which replicas must be refused. One that took part after its refusal must be refused again.</param>
        /// <param name="isMeant">Which replicas are looked at; null: all.</param>
        /// <returns>Those replicas. Those that must be refused are as they were when they were refused last.</returns>
        public Task<IReadOnlyList<ReplicaStatus>> WaitUntilRefusedAsync(
            string what, Func<ReplicaStatus, bool> isRefused, Func<ReplicaStatus, bool>? isMeant = null)
        {
            var refusals = new Dictionary<string, ReplicaStatus>();
            return cluster.WaitAsync<IReadOnlyList<ReplicaStatus>>(
                what,
                async () =>
                {
                    var all = await cluster.Client.GetStatusAsync();
                    foreach (var status in all.Where(isRefused))
                    {
                        if (status.State == "refused")
                        {
                            refusals[status.Replica] = status;
                        }
                        else if (TakesPart(status))
                        {
                            refusals.Remove(status.Replica);
                        }
                    }

                    return [.. all.Where(status => cluster.IsComplete(all) && isMeant?.Invoke(status) != false)
                        .Select(status => refusals.GetValueOrDefault(status.Replica, status))];
                },
                all => all.Count > 0 && all.All(
                    status => isRefused(status) ? status.State == "refused" : status is { State: "running", Leader: not null }),
                static all => string.Join("\n", all.Select(MultiDcTestCluster.Describe)));
        }

        /// <summary>
        /// Does what is promised only while a shard keeps its leader. What fails is done again if another leader was elected meanwhile;
        /// else its failure counts.
        /// </summary>
        /// <param name="shard">The shard.</param>
        /// <param name="act">Gets the leader. What it changes it must be able to change again.</param>
        public async Task<T> WhileLedAsync<T>(ShardId shard, Func<ReplicaAddress, Task<T>> act)
        {
            var startedAt = Stopwatch.GetTimestamp();
            while (true)
            {
                var leader = await cluster.LeaderOfAsync(shard);
                if (!ReplicaAddress.TryParse(leader.Replica, out var address))
                {
                    throw new InvalidOperationException($"'{leader.Replica}' is no replica");
                }

                try
                {
                    return await act(address);
                }
                catch (Exception exception)
                {
                    if (Stopwatch.GetElapsedTime(startedAt) > MultiDcTestCluster.Patience
                        || (await cluster.LeaderOfAsync(shard)).Term == leader.Term)
                    {
                        throw;
                    }

                    cluster.Log.Add($"again, for shard {shard} has another leader now: {exception.Message}");
                }
            }
        }

        /// <summary>The same without a result.</summary>
        public Task WhileLedAsync(ShardId shard, Func<ReplicaAddress, Task> act) => cluster.WhileLedAsync(shard, async leader =>
        {
            await act(leader);
            return true;
        });
    }
}
