using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Raft;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Tests.Trust;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Transport;

/// <summary>Raft messages go to a datacenter as soon as there is a connection, and no longer than that.</summary>
public sealed class AddedDatacenterTransportTests : IDisposable
{
    private static readonly DatacenterId A = new("a");
    private static readonly DatacenterId B = new("b");

    private readonly ReplicaMetrics metrics = new(null);
    private readonly Links links = new();
    private readonly GrainRaftTransport transport;

    public AddedDatacenterTransportTests() => transport = new(
        links, TestGate.Open, new(), TaskScheduler.Default, new FakeTimeProvider(), metrics, NullLogger<GrainRaftTransport>.Instance);

    public void Dispose()
    {
        transport.Dispose();
        metrics.Dispose();
    }

    [Fact]
    public async Task Messages_take_the_present_connection()
    {
        Send();
        var first = links.Set(B);
        Send();
        await first.Asked.WaitAsync(Patience);

        // It was removed, and added again elsewhere, before anybody looked.
        var second = links.Set(B);
        Send();
        await second.Asked.WaitAsync(Patience);

        links.Remove(B);
        Send();
        var third = links.Set(B);
        Send();
        await third.Asked.WaitAsync(Patience);
        Assert.Equal((1, 1), (first.Count, second.Count));
    }

    [Fact]
    public void A_transport_that_was_disposed_of_follows_nobody()
    {
        Assert.Equal(1, links.Followers);
        transport.Dispose();
        Assert.Equal(0, links.Followers);
    }

    [Fact]
    public async Task The_loss_of_a_connection_is_noticed_while_the_datacenter_is_there()
    {
        var lost = new LostDatacenters(links, null!, NullLogger<LostDatacenters>.Instance);
        await lost.StartAsync(default);
        var first = links.Set(B);
        Assert.Equal(1, first.Watchers);
        links.Set(new("c"));
        Assert.Equal(1, first.Watchers);
        var second = links.Set(B);
        Assert.Equal((0, 1), (first.Watchers, second.Watchers));
        links.Remove(B);
        Assert.Equal(0, second.Watchers);
        await lost.StopAsync(default);
        Assert.Equal(0, links.Set(B).Watchers);
    }

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private void Send() => transport.Send(
        new(new(new("kv", 0), A), Guid.Empty, new Epoch(1)), [new WakeRequest(GroupMembers.IdOf(A), GroupMembers.IdOf(B), new Term(1))]);

    private sealed class Links : IDatacenterLinks
    {
        private readonly ConcurrentDictionary<DatacenterId, Link> all = new() { [A] = new(A) };

        public event Action? DatacentersChanged;

        public int Followers => DatacentersChanged?.GetInvocationList().Length ?? 0;

        public DatacenterId Local => A;

        public IReadOnlyList<DatacenterId> Datacenters => [.. all.Keys];

        public Link Set(DatacenterId datacenter)
        {
            var link = all[datacenter] = new(datacenter);
            DatacentersChanged?.Invoke();
            return link;
        }

        public void Remove(DatacenterId datacenter)
        {
            all.TryRemove(datacenter, out _);
            DatacentersChanged?.Invoke();
        }

        public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link)
        {
            link = all.GetValueOrDefault(datacenter);
            return link is not null;
        }
    }

    private sealed class Link(DatacenterId datacenter) : IDatacenterLink
    {
        private readonly TaskCompletionSource asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int count;

        public event Action? Severed;

        public int Watchers => Severed?.GetInvocationList().Length ?? 0;

        public DatacenterId Datacenter => datacenter;

        public Task Asked => asked.Task;

        public int Count => Volatile.Read(ref count);

        public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
            where TGrain : class, IGrainWithStringKey
        {
            grain = null;
            Interlocked.Increment(ref count);
            asked.TrySetResult();
            return false;
        }
    }
}
