using System.Collections.Immutable;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Server.Control;
using MultiDc.Server.OrleansInternals;

namespace MultiDc.Server.Tests.Control;

public sealed class MetadataFetcherTests
{
    [Fact]
    public async Task Each_active_silo_is_asked_with_its_own_backoff_until_its_metadata_is_known()
    {
        var time = new FakeTimeProvider();
        var cluster = new FakeCluster();
        var fetcher = new MetadataFetcher(cluster, cluster, time, NullLogger<MetadataFetcher>.Instance);

        for (; cluster.Second < 1200; cluster.Second++)
        {
            await fetcher.RunAsync(CancellationToken.None);
            time.Advance(TimeSpan.FromSeconds(1));
        }

        var askedAt = cluster.Requests.ToLookup(static request => request.Silo, static request => request.Second);
        Assert.Equal([1], askedAt["answering"]);
        Assert.Equal([1], askedAt["silent"]);
        Assert.Equal([1, 3, 7, 15, 31, 63, 127, 255, 511, 811, 1111], askedAt["failing"]);
        Assert.Empty(askedAt["known"]);
        Assert.Empty(askedAt["dead"]);
    }

    private sealed class FakeCluster : IClusterMembershipService, IMetadataSource
    {
        private static readonly string[] Names = ["silent", "failing", "answering", "known", "dead"];
        private readonly HashSet<string> cached = ["known"];

        public int Second { get; set; }

        public List<(string Silo, int Second)> Requests { get; } = [];

        public ClusterMembershipSnapshot CurrentSnapshot { get; } =
            new(Names.Select(CreateMember).ToImmutableDictionary(static member => member.SiloAddress), new(1));

        public IAsyncEnumerable<ClusterMembershipSnapshot> MembershipUpdates => throw new NotSupportedException();

        public bool IsMissing(SiloAddress silo) => !cached.Contains(CurrentSnapshot.Members[silo].Name);

        public Task FetchAsync(SiloAddress silo)
        {
            var name = CurrentSnapshot.Members[silo].Name;
            Requests.Add((name, Second));
            switch (name)
            {
                case "silent":
                    return new TaskCompletionSource().Task;
                case "failing":
                    return Task.FromException(new TimeoutException());
                default:
                    cached.Add(name);
                    return Task.CompletedTask;
            }
        }

        public ValueTask Refresh(MembershipVersion minimumVersion, CancellationToken cancellationToken) => ValueTask.CompletedTask;

        public Task<bool> TryKill(SiloAddress siloAddress) => throw new NotSupportedException();

        private static ClusterMember CreateMember(string name, int number) =>
            new(SiloAddress.New(IPAddress.Loopback, 11111 + number, 1), name == "dead" ? SiloStatus.Dead : SiloStatus.Active, name);
    }
}
