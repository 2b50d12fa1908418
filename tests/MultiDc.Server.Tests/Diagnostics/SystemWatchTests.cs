using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Server.Tests.Tls;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Diagnostics;

[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class SystemWatchTests(SharedCluster shared)
{
    /// <summary>Any silo of the cluster can be asked about each of its datacenters.</summary>
    [Fact]
    public async Task In_one_cluster_with_three_datacenters_each_is_seen_as_it_is()
    {
        var watch = shared.Cluster.Silos[0].Services.GetRequiredService<SystemWatch>();
        watch.Start();
        Assert.True(watch.TryEnter());
        try
        {
            // Other tests have keyspaces in two datacenters, so the verdict is no.
            var seen = await shared.Cluster.WaitAsync(
                "two silos in each datacenter",
                () => Task.FromResult(watch.Current?.Overview),
                static overview => overview?.Datacenters.All(static datacenter => datacenter.Silos.Length == 2) == true,
                static overview => string.Join("; ", overview?.Reasons ?? ["nothing is known"]));
            Assert.Equal(["dc1", "dc2", "dc3"], seen!.Datacenters.Select(static datacenter => datacenter.Name));
            Assert.All(seen.Datacenters, static datacenter =>
            {
                Assert.Equal(2, datacenter.Silos.Length);
                Assert.All(datacenter.Silos, silo => Assert.StartsWith(datacenter.Name, silo.Name, StringComparison.Ordinal));
            });
        }
        finally
        {
            watch.Leave();
        }
    }

    [Fact]
    public async Task After_a_clock_step_back_the_last_picture_is_not_fresh()
    {
        var clock = new RefusedConnectionTests.ShiftedClock { Shift = TimeSpan.FromHours(1) };
        await using var watch = NewConsole(shared.Cluster.Silos[0].Services, clock).Watch;
        var ahead = await shared.Cluster.WaitAsync(
            "a first picture", () => Task.FromResult(watch.Current?.Picture), static picture => picture is not null, static _ => "none");

        clock.Shift = TimeSpan.Zero;

        var next = await shared.Cluster.WaitAsync(
            "a fresh picture", () => watch.LookIfOldAsync(default), static picture => picture is not null, static _ => "none");
        Assert.NotSame(ahead, next);
    }

    /// <summary>Each datacenter has a console, and nobody looks at any. The times are only compared with each other.</summary>
    [Fact]
    public async Task A_datacenter_that_was_cut_off_is_in_every_consoles_history()
    {
        var cluster = shared.Cluster;
        await cluster.WaitUntilAllRunAsync();
        var consoles = cluster.Options.Datacenters.ToDictionary(
            static name => name, name => NewConsole(cluster.Silos.Last(silo => silo.Datacenter.Value == name).Services));
        try
        {
            var startMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            await UntilAsync("all have heard each other", () => consoles.All(console => consoles.Keys.All(
                other => other == console.Key || console.Value.Journal.ListHeard().GetValueOrDefault(new(other)) >= startMs)));
            await UntilAsync("all have seen shards serve", () => consoles.Values.All(
                static console => console.Watch.Current?.Picture.Shards.Any(static shard => shard.Condition.HasServed) == true));
            var lost = await cluster.FindLeaderAsync("default", "history");
            var other = consoles.Keys.First(name => name != lost);
            var cutAt = DateTimeOffset.UtcNow;
            cluster.Isolate(lost);
            Assert.IsType<Applied>(await cluster.ClientIn(other).PutAsync("default", "history", "x", MultiDcTestCluster.Patience));

            // With one witness, it would be a cut between two datacenters.
            await UntilAsync("both others miss it", () => consoles.All(one => one.Key == lost || Misses(one.Value.Journal)));

            // Not through a client: that may remember a leader beyond the cut, and then asks no replica here.
            var cutOff = cluster.Replica(new(cluster.ShardOf("history"), new(lost)));
            await cluster.WaitAsync(
                "its replica has no leader", () => cutOff.ReadAsync(new("history"u8.ToArray(), TimeSpan.FromSeconds(1))),
                static read => read is ReadRejected { Reason: RejectionReason.NotLeader, Leader: null }, static read => $"{read}");
            await UntilAsync("its own console has no service", () => consoles[lost].History.Archive.Story.Downtimes is [{ To: null }, ..]);
            var healMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            cluster.Heal();

            // The steps come from several silos, and each may answer late.
            await UntilAsync("all have all steps", () => consoles.Keys.All(name => Find(name) is { FirstCommit: > 0, CaughtUp: > 0 }));
            var incident = Find(lost)!;
            long?[] steps = [incident.LastHeard, incident.Elected, incident.FirstCommit, incident.Back, incident.CaughtUp];
            Assert.DoesNotContain(null, steps);
            Assert.Equal(steps.Order(), steps);
            await UntilAsync("the write is in the figures", () => Figures(ofLost: false).Any(static step => step.Writes.Sum() > 0));
            await UntilAsync("the error is in the figures", () => Figures(ofLost: true).Any(static step => step.Errors > 0));

            // A busy machine adds hiccups before and after it.
            SystemIncident? Find(string console) => consoles[console].History.Archive.Story.Incidents
                .LastOrDefault(one => one.Party == new HistoryParty(lost) && one.LastHeard < healMs && one.Back >= healMs);

            IEnumerable<FigureStep> Figures(bool ofLost) => consoles[other].History.Archive.ReadFigures().Steps
                .Where(step => step.Key.AtMs >= FigureStep.StartOf(startMs) && (step.Key.Datacenter == lost) == ofLost)
                .Select(static step => step.Value);

            bool Misses(SiloJournal journal)
            {
                // After a long stall a silo forgets whom it heard, and leaves it to the others. Here all stand still together.
                if (!journal.ListHeard().ContainsKey(new(lost)))
                {
                    journal.Hear(new(lost), DateTimeOffset.UtcNow - cutAt);
                }

                return journal.Since([]).Notes.Any(note => note.ToMs is null && note.Party == new HistoryParty(lost));
            }
        }
        finally
        {
            cluster.Heal();
            await Task.WhenAll(consoles.Values.Select(static console => console.Watch.DisposeAsync().AsTask()));
        }

        await cluster.WaitUntilAllRunAsync();

        Task UntilAsync(string what, Func<bool> holds) => cluster.WaitAsync(
            what, () => Task.FromResult(holds()), static good => good,
            _ => string.Join('\n', consoles.SelectMany(static one => one.Value.History.Archive.Story.Incidents)));
    }

    // The silo's own watch would run until the cluster ends.
    private static (SystemWatch Watch, HistoryCollector History, SiloJournal Journal) NewConsole(
        IServiceProvider silo, TimeProvider? time = null)
    {
        var history = ActivatorUtilities.CreateInstance<HistoryCollector>(silo);
        var watch = new SystemWatch(
            silo.GetRequiredService<IDatacenterLinks>(), silo.GetRequiredService<RingView>(), silo.GetRequiredService<SiloAuthenticator>(),
            history, silo.GetRequiredService<IOptions<MultiDcOptions>>(), null, time ?? TimeProvider.System,
            silo.GetRequiredService<ILogger<SystemWatch>>());
        watch.Start();
        return (watch, history, silo.GetRequiredService<SiloJournal>());
    }
}
