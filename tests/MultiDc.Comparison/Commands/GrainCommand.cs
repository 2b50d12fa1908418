using System.CommandLine;
using MultiDc.Client;
using MultiDc.Comparison.Grain;
using MultiDc.Comparison.Postgres;
using MultiDc.Comparison.Servers.Commands;
using Npgsql;
using Orleans.Runtime;

namespace MultiDc.Comparison.Commands;

/// <summary><c>grain WORKLOAD --gateway ADDRESS:PORT</c>: what <c>multidc bench</c> does, to grains with stored state.</summary>
internal static class GrainCommand
{
    public static Command Create()
    {
        var gateway = EndPointOption.Several("--gateway", "Where clients reach a silo; repeat it for all silos.");
        var postgres = PostgresOptions.Server("--postgres", "Where the silos keep the grains' state, if that is PostgreSQL.");
        postgres.Required = false;
        var storePid = new Option<int[]>("--store-pid", "--postgres-pid")
        {
            Description = "The store's main process on this machine, to learn what it uses; repeat it for a store with several.",
            HelpName = "id",
            Required = true,
        };
        var redis = EndPointOption.Several("--redis", "A Redis server of the store, to count its flushes; repeat it for all servers.");
        redis.Required = false;
        var multidc = new Option<string?>("--multidc") { Description = "MultiDc's connection string, to count its flushes." };
        var activate = new Option<bool>("--activate") { Description = "Each get activates its grain, which then reads the store." };
        return SystemCommand.Create(
            "grain",
            [gateway, postgres, storePid, redis, multidc, activate],
            scans: false,
            async (parsed, timeout, stop) =>
            {
                var processes = parsed.GetRequiredValue(storePid);
                var database = parsed.GetValue(postgres) is { } connection ? new PostgresServer(connection, processes[0]) : null;
                var target = await GrainTarget.ConnectAsync(parsed.GetRequiredValue(gateway), database, timeout, stop);
                (target.StoreProcesses, target.GetsActivate) = (processes, parsed.GetValue(activate));
                target.RedisServers = await Task.WhenAll((parsed.GetValue(redis) ?? []).Select(RedisServer.ConnectAsync));
                if (parsed.GetValue(multidc) is { } store)
                {
                    target.MultiDcStore = await MultiDcConnection.ConnectAsync(store, stop);
                }

                return target;
            },
            static exception => exception is OrleansException or NpgsqlException or StackExchange.Redis.RedisException or TimeoutException);
    }
}
