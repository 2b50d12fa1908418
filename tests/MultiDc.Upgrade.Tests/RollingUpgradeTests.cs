using MultiDc.Ring;
using Xunit.Abstractions;

namespace MultiDc.Upgrade.Tests;

/// <summary>Silos, stores and programs of earlier releases beside today's, as real processes.</summary>
public sealed class RollingUpgradeTests(ITestOutputHelper output)
{
    private const int Attempts = 3;

    public static TheoryData<string> OlderVersions => [.. Release.All.SkipLast(1).Select(static release => release.Version)];

    private static Release Today => Release.Today;

    [EarlierReleaseFact]
    public Task Silos_of_the_latest_release_are_replaced_under_load_and_keep_splits_backups_and_grains() =>
        RecentReleaseUpgrade.RunAsync(Release.All[^1].Version);

    [EarlierReleaseTheory]
    [Trait("Group", "compatibility")]
    [MemberData(nameof(OlderVersions))]
    public Task Silos_of_an_older_release_are_replaced_under_load_and_one_goes_back(string version) => version switch
    {
        "0.1.0" => RetriedAsync(() => ReplaceAllAsync(version)),
        "0.2.0" => ReplaceAllAsync(version),
        "0.3.0" => ReplaceAllAndReadValuesAsync(version),
        _ => RecentReleaseUpgrade.RunAsync(version),
    };

    [EarlierReleaseFact]
    [Trait("Group", "compatibility")]
    [Trait("Tier", "long")]
    public async Task Silos_of_0_3_0_and_of_today_catch_up_from_each_other_and_stores_with_a_backlog_go_back()
    {
        var earlier = await Release.EarlierAsync("0.3.0");
        await using var system = new ThreeDatacenters();
        await system.FoundAsync(earlier);
        (await system.RunAsync(Today, "dc2", "status", "--wait", "safe")).EnsureSuccess();
        Assert.True(await CatchUpSteps.MissAsync(system, "dc1", Today), "0.3.0 had the missed writes in memory, so they are too few");
        await system.ReplaceAsync("dc2", Today);
        Assert.False(await CatchUpSteps.MissAsync(system, "dc3", earlier), "the silo of 0.3.0 has needed a snapshot");
        await system.ReplaceAsync("dc3", Today);
        (await system.RunAsync(Today, "dc2", "status", "--wait", "safe")).EnsureSuccess();

        // Both kinds of store keep a backlog for dc1. 0.3.0 does not know it, and compacts the log after it.
        await system.StopAsync("dc1");
        var value = await CatchUpSteps.WriteAsync(system);
        await ReplaceOthersAsync(earlier);
        value = await CatchUpSteps.WriteAsync(system);
        await ReplaceOthersAsync(Today);
        await system.HearAsync("dc2", "no longer fit their logs");
        Assert.True(await CatchUpSteps.ReturnAsync(system, "dc1", Today, value), "0.3.0 has not compacted its log");

        // 0.3.0 only opens the stores. Their backlogs may still fit their logs afterwards.
        await system.StopAsync("dc1");
        value = await CatchUpSteps.WriteAsync(system);
        await ReplaceOthersAsync(earlier);
        await ReplaceOthersAsync(Today);
        await CatchUpSteps.ReturnAsync(system, "dc1", Today, value);

        // A backlog outlasts the processes that wrote it.
        await system.StopAsync("dc1");
        value = await CatchUpSteps.WriteAsync(system);
        await ReplaceOthersAsync(Today);
        Assert.False(await CatchUpSteps.ReturnAsync(system, "dc1", earlier, value), "the restarts have lost the backlog");
        await system.DeleteAsync();

        async Task ReplaceOthersAsync(Release release)
        {
            await Task.WhenAll(system.ReplaceAsync("dc2", release), system.ReplaceAsync("dc3", release));
            await CatchUpSteps.RequireValueAsync(system, "dc2", value);
            await CatchUpSteps.RequireValueAsync(system, "dc3", value);
        }
    }

    [EarlierReleaseFact]
    [Trait("Group", "compatibility")]
    [Trait("Tier", "long")]
    public async Task A_killed_silo_that_goes_back_to_0_1_0_closes_the_release_gates_again()
    {
        var earlier = await Release.EarlierAsync("0.1.0");
        await using var system = new ThreeDatacenters();
        await system.FoundAsync(earlier);
        (await system.RunAsync(Today, "dc2", "status", "--wait", "safe")).EnsureSuccess();
        await system.RestartAllAsync(Today);
        var client = await system.ClientAsync("dc2");
        await UntilUpgradedAsync(3);
        await system.KillAsync("dc1");
        await system.StartAsync("dc1", earlier);
        await UntilUpgradedAsync(2);
        await TransactionSteps.RequireRefusalAsync(system);
        await system.ReplaceAsync("dc1", Today);
        await UntilUpgradedAsync(3);
        await system.DeleteAsync();

        Task UntilUpgradedAsync(int silos) =>
            Until.SeenAsync(() => client.GetRingAsync(), ring => ring?.Members.Count(static silo => silo.Protocol > 0) == silos);
    }

    [EarlierReleaseFact]
    [Trait("Group", "compatibility")]
    public Task Stores_of_0_1_0_open_and_earlier_clients_go_on_in_a_system_that_is_founded_anew() => RetriedAsync(async () =>
    {
        Release[] releases = [await Release.EarlierAsync("0.1.0"), await Release.EarlierAsync("0.2.0")];
        await using var system = new ThreeDatacenters();
        await system.FoundAsync(releases[0]);
        await using var client = releases[0].Program("twice", system.ClientConfigurationOf("dc1"), "keeps").Start();
        await client.WaitForLineAsync("written");
        await system.RestartAllAsync(Today);
        await TwoPrograms.FinishAsync(client);

        await using var first = releases[0].Program("twice", system.ClientConfigurationOf("dc1"), "forgets").Start();
        await using var second = releases[1].Program("twice", system.ClientConfigurationOf("dc3"), "forgets").Start();
        await Task.WhenAll(first.WaitForLineAsync("written"), second.WaitForLineAsync("written"));
        await system.FoundAsync(Today);
        await TwoPrograms.FinishAsync(first, second);
        await TourAsync(system, releases[1]);
        await system.DeleteAsync();
    });

    private async Task RetriedAsync(Func<Task> test)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await test();
                return;
            }
            catch (Exception exception) when (attempt < Attempts && IsKnownFaultOfEarlierClient(exception))
            {
                output.WriteLine(
                    $"attempt {attempt}: the client of 0.1.0 connected to a silo that had just started, and did not learn of its grains");
            }
        }
    }

    // Its program ends then. Today's client tries again.
    private static bool IsKnownFaultOfEarlierClient(Exception exception) =>
        exception.Message.Contains("Could not find an implementation for interface MultiDc.", StringComparison.Ordinal)
        && exception.Message.Contains("release-0.1.0", StringComparison.Ordinal);

    private static async Task ReplaceAllAsync(string from)
    {
        var earlier = await Release.EarlierAsync(from);
        await using var system = new ThreeDatacenters();
        await system.FoundAsync(earlier);
        await using var programs = new TwoPrograms(system, earlier);
        await programs.OrderAsync(earlier, "tour");
        var restore = from == "0.1.0" ? null : await BackupSteps.CreateAsync(system, earlier);

        await programs.ReplaceAsync("dc1", Today);
        await programs.ReplaceAsync("dc2", Today);
        await programs.ReplaceAsync("dc1", earlier);
        await programs.ReplaceAsync("dc3", Today);
        await RegisterSteps.RequireRefusedCreationAsync(system);
        await TransactionSteps.RequireRefusalAsync(system);
        await programs.ReplaceAsync("dc1", Today);

        await Task.WhenAll(TourAsync(system, earlier), programs.OrderAsync(Today, "tour"));
        await programs.RequireFlawlessHistoryAsync();
        await TransactionSteps.UseAndGoBackAsync(system);
        await RegisterSteps.CreateAndUseAsync(system);
        await (restore?.Invoke() ?? Task.CompletedTask);
        await system.DeleteAsync();
    }

    private static async Task ReplaceAllAndReadValuesAsync(string from)
    {
        var earlier = await Release.EarlierAsync(from);
        await using var system = new ThreeDatacenters { ServesConsul = true };
        await system.FoundAsync(earlier);
        await using var programs = new TwoPrograms(system, earlier);
        var client = await system.ClientAsync("dc2");
        var shop = new KeyspaceDescriptor("shop", 4, [new("dc1"), new("dc2"), new("dc3")]) { HasTransactions = true };
        await Until.AppliedAsync(() => client.CreateKeyspaceAsync(shop));
        await Until.AppliedAsync(() => client.CreateKeyspaceAsync(RegisterSteps.Flags));
        await AdvanceAsync(earlier, 1);
        var backup = system.File("backup");
        (await system.RunAsync(earlier, "dc2", "backup", "create", backup, "-k", "shop", "-k", "flags", "-k", "consul")).EnsureSuccess();

        // dc3 goes back, because it serves Consul's API, and because no register works if its acceptor has lost a write.
        await programs.ReplaceAsync("dc3", Today);
        await AdvanceAsync(Today, 2);
        await programs.ReplaceAsync("dc2", Today);
        await ConsulSteps.ReplaceTreeAsync(system);
        await programs.ReplaceAsync("dc3", earlier);
        await AdvanceAsync(earlier, 3);
        var fetched = await BackupSteps.FetchPointAsync(system, "shop");
        await programs.ReplaceAsync("dc1", Today);
        await AdvanceAsync(Today, 4);
        await programs.ReplaceAsync("dc3", Today);
        await AdvanceAsync(earlier, 5);
        await programs.OrderAsync(earlier, "tour");

        // The backup must bring back the kinds of these keyspaces too.
        await DropAsync("shop");
        await DropAsync("flags");
        (await system.RunAsync(Today, "dc2", "backup", "restore", backup, "--overwrite")).EnsureSuccess();
        await Until.SeenAsync(
            () => client.ListKeyspacesAsync(), static all => all?.Count(static one => one.HasRegisters || one.HasTransactions) == 2);
        await AdvanceAsync(Today, 2);
        (await system.RunAsync(earlier, "dc2", "backup", "restore", fetched, "--as", "fetched")).EnsureSuccess();
        await programs.RequireFlawlessHistoryAsync();
        Assert.False(await CatchUpSteps.MissAsync(system, "dc1", earlier), "the silo of 0.3.0 has needed a snapshot");
        await system.DeleteAsync();

        Task AdvanceAsync(Release program, int round) =>
            Task.WhenAll(programs.OrderAsync(program, $"values {round}"), ConsulSteps.AdvanceAsync(system, round));

        Task DropAsync(string keyspace) => Until.SeenAsync(
            () => client.DropKeyspaceAsync(keyspace),
            static result => result is Applied or Rejected { Reason: RejectionReason.UnknownKeyspace });
    }

    private static async Task TourAsync(ThreeDatacenters system, Release release) =>
        (await release.Program("tour", system.ClientConfigurationOf("dc2")).RunAsync()).EnsureSuccess();
}
