using System.Runtime.CompilerServices;
using MultiDc.Ring;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Leaders;

/// <summary>Eight shards with transactions, all led by the one silo of dc1. Nothing else runs meanwhile, so bytes can be counted.</summary>
[CollectionDefinition(nameof(GatheredCluster), DisableParallelization = true)]
public sealed class GatheredCluster : IAsyncLifetime, ICollectionFixture<GatheredCluster>
{
    public const string Default = "default";

    public MultiDcTestCluster Cluster { get; private set; } = null!;

    public static Task<T> UntilAsync<T>(
        Func<Task<T>> look, Func<T, bool> good, [CallerArgumentExpression(nameof(good))] string what = "") =>
        Poll.UntilAsync(what, look, good, static seen => seen is int[] all ? string.Join(' ', all) : $"{seen}", TimeSpan.FromMinutes(2));

    public async Task InitializeAsync()
    {
        Cluster = await BriefCluster.StartAsync(new() { Transactions = true, ExtraSiloIn = ["dc2"] });
        await Cluster.WaitUntilAllRunAsync();
        await AlterAsync(Default, new() { PreferredLeaders = [new("dc1")] });
        await UntilAsync(() => CountLeadersAsync(Default), static counts => counts is [8, 0, 0]);
    }

    public Task AlterAsync(string keyspace, KeyspaceChange change) =>
        UntilAsync(() => Cluster.Client.AlterKeyspaceAsync(keyspace, change), static result => result is Applied);

    /// <summary>The leaders in dc1, dc2 and dc3.</summary>
    public async Task<int[]> CountLeadersAsync(string keyspace)
    {
        var leaders = (await Cluster.Client.GetStatusAsync())
            .Where(one => one.Role == "Leader" && one.Replica.StartsWith(keyspace, StringComparison.Ordinal));
        return [.. Cluster.Options.Datacenters.Select(name => leaders.Count(one => one.Leader?.Value == name))];
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}
