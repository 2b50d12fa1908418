using System.Net;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.AspNetCore;
using MultiDc.Client;
using MultiDc.OrleansProviders;
using Orleans.GrainDirectory;
using Orleans.Storage;

namespace MultiDc.Upgrade.Client;

/// <summary>
/// Stores the number of a round with each of Orleans' providers, with ASP.NET Core, in a register and by a transaction. Each step returns
/// the number that it has found there, or 0. Programs of two releases take turns, so each reads and changes what the other has written.
/// </summary>
internal sealed class StoredValues(IMultiDcClient client, IServiceProvider services, int round)
{
    private const string Shop = "shop";
    private const string Flags = "flags";

    private static readonly GrainId Ada = GrainId.Create("cart", "{ada/ж}");
    private static readonly DateTime Noon = new(2026, 1, 31, 12, 0, 0, DateTimeKind.Utc);

    private SiloAddress Silo => SiloAddress.New(IPAddress.Loopback, 1, round);

    public static async Task AdvanceAsync(IMultiDcClient client, int round)
    {
        await UntilKnownAsync(client, Shop);
        await UntilKnownAsync(client, Flags);

        // A new host has nothing in its caches. Providers work without its start.
        using var host = BuildHost(client);
        var values = new StoredValues(client, host.Services, round);
        Func<Task<long>>[] steps =
        [
            values.GrainStateAsync, values.ReminderAsync, values.MembershipAsync, values.DirectoryAsync, values.CacheAsync,
            values.DataProtectionAsync, values.ConfigurationAsync, values.RegisterAsync, values.TransactionAsync,
        ];
        foreach (var step in steps)
        {
            if (await step() is var found && found != round - 1)
            {
                throw new InvalidOperationException($"violation: in round {round}, {step.Method.Name} finds the value of round {found}");
            }
        }
    }

    // A datacenter may learn late of a new keyspace.
    public static async Task UntilKnownAsync(IMultiDcClient client, string keyspace)
    {
        while (await client.GetAsync(keyspace, "round") is ReadRejected { Reason: RejectionReason.UnknownKeyspace } unknown)
        {
            Console.WriteLine(unknown);
            await Task.Delay(TimeSpan.FromMilliseconds(500));
        }
    }

    private static IHost BuildHost(IMultiDcClient client)
    {
        Action<MultiDcProviderOptions> inShop = static options => options.Keyspace = Shop;
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine(["MultiDc:Application=shop"]);
        builder.Services.AddSingleton(client).AddMultiDcCache(static options => options.Keyspace = Shop);
        builder.Services.AddDataProtection().PersistKeysToMultiDc(static options => options.Keyspace = Shop);
        builder.UseOrleans(silo => silo.UseMultiDcClustering(inShop).UseMultiDcReminderService(inShop)
            .UseMultiDcGrainDirectoryAsDefault(inShop).AddMultiDcGrainStorageAsDefault(inShop));
        return builder.Build();
    }

    private static long NumberOf(string? text) => long.Parse(text ?? "0");

    private async Task<long> GrainStateAsync()
    {
        var storage = services.GetRequiredKeyedService<IGrainStorage>("Default");
        var state = new GrainState<List<long>>([]);
        await storage.ReadStateAsync("state", Ada, state);
        var found = state.RecordExists ? state.State!.Single() : 0;
        state.State = [round];
        await storage.WriteStateAsync("state", Ada, state);
        return found;
    }

    private async Task<long> ReminderAsync()
    {
        var table = services.GetRequiredService<IReminderTable>();
        var found = (await table.ReadRows(0, uint.MaxValue)).Reminders.SingleOrDefault(static row => row.GrainId == Ada);
        await table.UpsertRow(new() { GrainId = Ada, ReminderName = "pay", StartAt = Noon, Period = TimeSpan.FromDays(round) });
        return found?.Period.Days ?? 0;
    }

    private async Task<long> MembershipAsync()
    {
        var table = services.GetRequiredService<IMembershipTable>();
        await table.InitializeMembershipTableAsync(true);
        var found = await table.ReadAllAsync();
        var row = new MembershipEntry
        {
            SiloAddress = Silo, Status = SiloStatus.Active, HostName = "web", SiloName = "web", StartTime = Noon, IAmAliveTime = Noon,
        };
        await table.InsertRowAsync(row, found.Version.Next());
        await table.UpdateIAmAliveAsync(new() { SiloAddress = Silo, IAmAliveTime = Noon.AddHours(1) });
        return found.Members.Count(static one => one.Item1.Status == SiloStatus.Active && one.Item1.IAmAliveTime == Noon.AddHours(1));
    }

    private async Task<long> DirectoryAsync()
    {
        var directory = services.GetRequiredKeyedService<IGrainDirectory>("default");
        var found = await directory.Lookup(Ada);
        var next = new GrainAddress { GrainId = Ada, SiloAddress = Silo, ActivationId = ActivationId.NewId(), MembershipVersion = new(1) };
        await directory.Register(next, found);
        return found?.SiloAddress?.Generation ?? 0;
    }

    private async Task<long> CacheAsync()
    {
        var cache = services.GetRequiredService<IDistributedCache>();
        var found = await cache.GetStringAsync("round");
        await cache.SetStringAsync("round", $"{round}", new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromDays(30) });
        return NumberOf(found);
    }

    private async Task<long> DataProtectionAsync()
    {
        var protector = services.GetDataProtector("cookies");
        var found = await client.Keyspace(Shop).GetStringAsync("cookie");
        await client.Keyspace(Shop).PutAsync("cookie", protector.Protect($"{round}"));
        return found is null ? 0 : NumberOf(protector.Unprotect(found));
    }

    private async Task<long> ConfigurationAsync()
    {
        using var settings = new ConfigurationManager();
        settings.AddMultiDc(client, static options => (options.Keyspace, options.Application) = (Shop, "shop"));
        var found = settings["Sale:Round"];
        await client.Keyspace(Shop).PutAsync("shop/{config}/Sale:Round", $"{round}");
        return NumberOf(found);
    }

    private async Task<long> RegisterAsync()
    {
        var found = await client.Keyspace(Flags).GetNumberAsync("round");
        await client.Keyspace(Flags).PutAsync("round", $"{round}");
        return found;
    }

    private Task<long> TransactionAsync() => client.Keyspace(Shop).TransactAsync(async transaction =>
    {
        var found = new HashSet<long>();
        for (var account = 0; account < 12; account++)
        {
            found.Add(await transaction.GetNumberAsync($"account/{account}"));
            transaction.Put($"account/{account}", $"{round}");
        }

        return found.Single();
    });
}
