using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Upgrade.Tests;

/// <summary>
/// A rolling upgrade from the previous release, on one system under load. That release splits a keyspace, stores a large grain state,
/// writes a backup chain, runs global grains, uses follower commits, and leaves undelivered stream events and a pending outbox. Each round
/// checks what the one before it stored, with another mix of releases.
/// </summary>
internal sealed class RollingUpgrade(ThreeDatacenters system, TwoPrograms programs, BankApplication bank, Release previous)
{
    private const string Shop = "shop";
    private const int Unavailable = 5;

    private readonly StreamBacklog streams = new(system, Shop);
    private int round;

    private static Release Today => Release.Today;

    public static async Task RunAsync()
    {
        var previous = await Release.PreviousAsync();
        await using var system = new ThreeDatacenters { ServesConsul = true, WritesBackups = true };
        await system.FoundAsync(previous);
        await using var programs = new TwoPrograms(system, previous);
        await using var bank = new BankApplication(system, "dc1", "dc2");
        var upgrade = new RollingUpgrade(system, programs, bank, previous);

        var before = await upgrade.FillAsync();
        var during = await upgrade.ReplaceSilosAsync(before);
        await upgrade.CheckUpgradedSystemAsync(before, during);
        await system.DeleteAsync();
    }

    private async Task<RestorePoint> FillAsync()
    {
        var client = await system.ClientAsync("dc2");
        var shop = new KeyspaceDescriptor(Shop, 2, [new("dc1"), new("dc2"), new("dc3")]) { HasTransactions = true };
        await Until.AppliedAsync(() => client.CreateKeyspaceAsync(shop));

        // A majority of these two needs the acceptor in dc3, whose store is PostgreSQL.
        await Until.AppliedAsync(() => client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags", [new("dc2"), new("dc3")])));
        await AdvanceAsync(previous);
        await SplitAsync(previous, shards: 4);
        await FollowerCommitSteps.TurnOnAsync(system, previous, "default", Shop);
        await FollowerCommitSteps.RequireInUseAsync(system, previous);
        await streams.BeginAsync(previous);
        await bank.StartAllAsync(previous.Bank);
        await bank.WorkAsync();
        return await NextPointAsync();
    }

    private async Task<RestorePoint> ReplaceSilosAsync(RestorePoint before)
    {
        await programs.ReplaceAsync("dc3", Today);
        await AdvanceAsync(Today);
        await FollowerCommitSteps.RequireInUseAsync(system, previous);
        await bank.ReplaceAsync(0, Today.Bank);
        await programs.ReplaceAsync("dc2", Today);

        // dc3 is the one to downgrade, because it serves Consul's API and every write to a register needs it.
        await programs.ReplaceAsync("dc3", previous);
        await AdvanceAsync(previous);
        await bank.WorkAsync();
        await FollowerCommitSteps.RequireInUseAsync(system, Today);
        await ChainSteps.RequireRefusedRestoreAsync(system, Shop, before.At);
        var during = await NextPointAsync();

        await programs.ReplaceAsync("dc1", Today);
        await programs.ReplaceAsync("dc3", Today);
        await FollowerCommitSteps.RequireInUseAsync(system, Today);
        await bank.WorkAsync();
        await bank.ReplaceAsync(1, Today.Bank);
        return during;
    }

    private async Task CheckUpgradedSystemAsync(RestorePoint before, RestorePoint during)
    {
        Assert.Empty((await bank.FinishAsync()).FindProblems());
        await streams.TakeOverAsync(Today);
        await streams.TakeOverAsync(previous);
        await AdvanceAsync(Today);
        var after = await NextPointAsync();
        await SplitAsync(Today, shards: 8);
        await AdvanceAsync(previous);
        await programs.OrderAsync(previous, "tour");
        await RequireRestoredAsync(before, "before");
        await RequireRestoredAsync(during, "during");
        await RequireRestoredAsync(after, "after");
        await programs.RequireFlawlessHistoryAsync();
    }

    private async Task AdvanceAsync(Release program)
    {
        round++;
        await Task.WhenAll(programs.OrderAsync(program, $"values {round}"), ConsulSteps.AdvanceAsync(system, round));
        await programs.OrderAsync(program, $"large {Shop} {round}");
    }

    private async Task SplitAsync(Release release, int shards)
    {
        (await system.RunAsync(release, "dc2", "status", "--wait", "safe")).EnsureSuccess();

        // A restarted replica counts its rows only on demand, and the command asks for a retry until it has done so.
        var split = await Until.SeenAsync(
            () => system.RunAsync(release, "dc2", "keyspace", "split", Shop, "--shards", $"{shards}", "--yes"),
            static ended => ended.ExitCode != Unavailable);
        Assert.Contains($"has {shards} shards", split.EnsureSuccess().Output, StringComparison.Ordinal);
    }

    private async Task<RestorePoint> NextPointAsync() => new(await ChainSteps.NextPointAsync(system, Shop), round);

    private async Task RequireRestoredAsync(RestorePoint point, string newName)
    {
        await ChainSteps.RestoreAsync(system, Shop, point.At, newName);
        await programs.OrderAsync(Today, $"large {newName} {point.Round + 1}");

        // StoredValues writes twelve accounts in one transaction over all shards.
        var client = await system.ClientAsync("dc2");
        var accounts = await client.ScanAsync(newName, "account/").Select(static entry => entry.ValueText()).ToListAsync();
        Assert.Equal(Enumerable.Repeat($"{point.Round}", 12), accounts);
    }

    private sealed record RestorePoint(DateTimeOffset At, int Round);
}
