using System.Collections.Concurrent;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Operations;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.Seeding;
using static MultiDc.OrleansProviders.Tests.Queries.Editions;

namespace MultiDc.OrleansProviders.Tests.Queries;

/// <summary>Versions of an application that declare the same index, but compute other values from the same bytes.</summary>
[Trait("Tier", "quick")]
public sealed class DeploymentTests : QueryTests
{
    private static readonly GrainId[] Grains = [.. Enumerable.Range(0, 10).Select(static at => GrainId.Create(Editions.Type, $"{at}"))];

    [Fact]
    public async Task Two_versions_that_write_alternately_get_exact_results_once_their_copies_are_built()
    {
        // A query of a copy that is not built times out at once.
        Time.AutoAdvanceAmount = TimeSpan.FromMinutes(1);
        var random = new Random(unchecked((int)TestSeed.First));
        var silos = Array.ConvertAll(All, edition => Version(edition.AddTo));
        Assert.Equal(All.Length, silos.Select(FingerprintOf).Distinct().Count());
        var isBuilt = new bool[All.Length];
        for (var next = 1; next < All.Length; next++)
        {
            int[] running = [next, random.Next(2) == 0 ? next - 1 : random.Next(next)];
            for (var step = 0; step < 20; step++)
            {
                var writer = running[step % 2];
                await All[writer].ChangeAsync(silos[writer], Grains[random.Next(Grains.Length)], random);
                var at = running[random.Next(2)];
                if (random.Next(4) == 0)
                {
                    Assert.Null(await KeepUpAsync(silos[at]));
                    Assert.Equal(0, (await AuditAsync(silos[at]))!.Missing);
                    isBuilt[at] = true;
                }

                var failure = await Record.ExceptionAsync(() => All[at].RequireExactAsync(silos[at], Grains));
                var isRight = isBuilt[at] ? failure is null : failure is MultiDcRejectedException { Reason: RejectionReason.NotReady };
                Assert.True(isRight, $"seed {TestSeed.First}, '{All[at]}' after a write of '{All[writer]}': {failure}");
            }
        }

        Assert.All(silos, static silo => Assert.Equal(0, IndexOf(silo).Current.Number));
        Assert.All(silos, static silo => Assert.Null(IndexOf(silo).Fingerprint.Failure));
    }

    [Fact]
    public async Task A_version_that_changes_only_other_members_uses_the_same_copy_at_once()
    {
        var first = await FillAsync();
        await KeepUpAsync(first);
        var edition = new Edition<SecondGrain, Second, string>("second", static order => order.Customer);
        var second = Version(edition.AddTo);

        Faults.OnWrite = static (_, _) => throw new InvalidOperationException("Nothing needs to be written.");
        await edition.RequireExactAsync(second, Grains);
        Assert.Equal(FingerprintOf(first), FingerprintOf(second));
    }

    [Fact]
    public async Task An_initial_value_that_differs_between_reads_is_reported_until_the_states_are_written()
    {
        await FillAsync();
        var edition = new Edition<DatedGrain, Dated, DateTime?>("dated", static order => order.CreatedAt);
        var silo = Version(edition.AddTo);
        var queries = silo.GetRequiredService<IGrainQueries>();

        Assert.Contains("another value each time", await KeepUpAsync(silo));
        var failure = await Assert.ThrowsAsync<OrleansException>(() => queries.WaitForIndexAsync(edition.Index));
        Assert.Contains("shop/state/{edition/", failure.Message);
        await Assert.ThrowsAsync<OrleansException>(async () => await queries.FindRangeAsync(edition.Index, null, null).CountAsync());

        foreach (var grain in Grains)
        {
            await edition.ChangeAsync(silo, grain, new(1));
        }

        await edition.RequireExactAsync(silo, Grains);
    }

    [Fact]
    public async Task An_initial_time_is_reported_even_if_only_its_year_is_indexed()
    {
        await FillAsync();
        var edition = new Edition<DatedGrain, Dated, int?>("year", static order => order.CreatedAt.Year);

        Assert.Contains("another value each time", await KeepUpAsync(Version(edition.AddTo)));
    }

    [Fact]
    public async Task A_written_state_whose_value_differs_between_reads_is_stored_and_reported()
    {
        var edition = new Edition<DatedGrain, Dated, Guid>("session", static order => order.Session);
        var silo = Version(edition.AddTo);
        await KeepUpAsync(silo);
        await edition.ChangeAsync(silo, Grains[0], new(1));

        var query = silo.GetRequiredService<IGrainQueries>().FindAsync(edition.Index, Guid.Empty);
        var failure = await Assert.ThrowsAsync<OrleansException>(async () => await query.CountAsync());
        Assert.Contains("another value each time", failure.Message);
    }

    [Fact]
    public async Task A_selector_that_reads_the_clock_fails_its_queries_but_no_write()
    {
        var edition = new Edition<DatedGrain, Dated, bool>("overdue", static order => order.CreatedAt < DateTime.UtcNow.AddDays(-7));
        var silo = Version(edition.AddTo);
        await edition.ChangeAsync(silo, Grains[0], new(1));

        var query = silo.GetRequiredService<IGrainQueries>().FindAsync(edition.Index, true);
        Assert.Contains("uses DateTime.UtcNow", (await Assert.ThrowsAsync<OrleansException>(async () => await query.CountAsync())).Message);
    }

    [Fact]
    public async Task Silos_that_differ_in_what_no_fingerprint_sees_end_up_with_separate_copies()
    {
        Edition[] editions = [WithHiddenSuffix(new() { [0] = "" }), WithHiddenSuffix(new() { [0] = "!" })];
        var silos = Array.ConvertAll(editions, edition => Version(edition.AddTo));
        Assert.Equal(FingerprintOf(silos[0]), FingerprintOf(silos[1]));
        await FillAsync();
        await KeepUpAsync(silos[0]);
        await editions[0].RequireExactAsync(silos[0], Grains);

        // This write spoils the shared copy.
        await editions[1].ChangeAsync(silos[1], GrainId.Create(Editions.Type, "new"), new(1));
        GrainId[] grains = [.. Grains, GrainId.Create(Editions.Type, "new")];
        foreach (var at in new[] { 1, 0 })
        {
            await Assert.ThrowsAsync<MultiDcRejectedException>(() => editions[at].RequireExactAsync(silos[at], grains));
            await KeepUpAsync(silos[at]);
        }

        var random = new Random(2);
        for (var step = 0; step < 6; step++)
        {
            await editions[step % 2].ChangeAsync(silos[step % 2], grains[step], random);
            await editions[0].RequireExactAsync(silos[0], grains);
            await editions[1].RequireExactAsync(silos[1], grains);
        }

        Assert.Equal([0, 1], silos.Select(static silo => IndexOf(silo).Current.Number));
    }

    [Fact]
    public async Task A_value_that_keeps_changing_in_a_running_silo_fails_queries_and_is_finally_refused()
    {
        var hidden = new ConcurrentDictionary<int, string> { [0] = "" };
        var edition = WithHiddenSuffix(hidden);
        var silo = Version(edition.AddTo);
        var query = silo.GetRequiredService<IGrainQueries>().FindRangeAsync(edition.Index, null, null);
        await FillAsync();
        for (var change = 0; change < 4; change++)
        {
            await KeepUpAsync(silo);
            await edition.RequireExactAsync(silo, Grains);
            hidden[0] += "!";
            Assert.Contains("lacks the entry", (await Assert.ThrowsAsync<MultiDcRejectedException>(CountAsync)).Message);
        }

        Assert.Contains("keep changing", (await Assert.ThrowsAsync<OrleansException>(CountAsync)).Message);

        async Task CountAsync() => await query.CountAsync();
    }

    [Fact]
    public async Task The_copy_of_release_0_6_stays_exact_beside_a_new_one_and_is_dropped_once_it_is_unused()
    {
        var index = IndexOf(New);
        var earlier = new IndexDefinition(new(index.Storage.Keys, "by-customer.1"), index.Definition.States, index.Definition.Select);
        await new IndexUpkeep(earlier, index.Storage.Shards).RunAsync(mayBeStale: false, default);
        await KeepUpAsync(New);
        await WriteAsync(New, "1", "ada");
        var query = new IndexQuery(earlier, index.Storage.Shards, Time, static state => throw new InvalidOperationException(state));
        Assert.Equal(1, await query.FindAsync(QueryRange.Equal(earlier.Keys, IndexValue.Of("ada")!), default).CountAsync());

        var copies = new UnusedCopies(index.Definition, Keyspace, Time);
        await Keyspace.PutAsync(earlier.Keys.Worker, "a silo", new TimeToLive(TimeSpan.FromHours(1)));
        Assert.Empty(await copies.DropAsync(default));
        Assert.Empty(await copies.DropAsync(default));
        await Keyspace.DeleteAsync(earlier.Keys.Worker);
        Assert.Empty(await copies.DropAsync(default));
        Assert.Equal(["by-customer.1"], await copies.DropAsync(default));
        Assert.Equal(0, await Keyspace.CountAsync(earlier.Keys.Prefix));
        Assert.Equal(["1"], await FindAsync("ada"));
    }

    // A fingerprint takes a concurrent collection for a cache.
    private static Edition<FirstGrain, First, string> WithHiddenSuffix(ConcurrentDictionary<int, string> hidden) =>
        new("hidden", order => order.Customer + hidden[0]);

    private async Task<IServiceProvider> FillAsync()
    {
        var silo = Version(Editions.ByCustomer.AddTo);
        var random = new Random(1);
        foreach (var grain in Grains)
        {
            await Editions.ByCustomer.ChangeAsync(silo, grain, random);
        }

        return silo;
    }
}
