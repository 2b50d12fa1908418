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

namespace MultiDc.Upgrade.Frozen;

/// <summary>What the providers for Orleans and ASP.NET Core store. They work without a running silo.</summary>
internal sealed class ProviderData(IMultiDcClient client)
{
    // More than fits into one value. The text repeats, so that the frozen files stay small.
    private const int LargeStateRepetitions = 150_000;

    private static readonly DateTime Noon = new(2026, 1, 31, 12, 0, 0, DateTimeKind.Utc);

    private readonly Lazy<IHost> host = new(() => BuildHost(client));

    public DataKind[] Kinds =>
    [
        new("state", name => StoreStateAsync("small", name, 1), name => ReadStateAsync("small", name)),
        new("large-state", name => StoreStateAsync("large", name, LargeStateRepetitions), name => ReadStateAsync("large", name)),
        new("reminder", StoreReminderAsync, ReadReminderAsync),
        new("membership", StoreMemberAsync, ReadMemberAsync),
        new("directory", StoreAddressAsync, ReadAddressAsync),
        new("cache", StoreCachedAsync, ReadCachedAsync),
        new("data-protection", StoreCookieAsync, ReadCookieAsync),
    ];

    private IServiceProvider Services => host.Value.Services;

    private IGrainStorage Storage => Services.GetRequiredKeyedService<IGrainStorage>("Default");

    private IGrainDirectory Directory => Services.GetRequiredKeyedService<IGrainDirectory>("default");

    private static IHost BuildHost(IMultiDcClient client)
    {
        Action<MultiDcProviderOptions> inShop = static options => options.Keyspace = Keyspaces.Shop;
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine(["MultiDc:Application=shop"]);
        builder.Services.AddSingleton(client).AddMultiDcCache(static options => options.Keyspace = Keyspaces.Shop);
        builder.Services.AddDataProtection().PersistKeysToMultiDc(static options => options.Keyspace = Keyspaces.Shop);
        builder.UseOrleans(silo => silo.UseMultiDcClustering(inShop).UseMultiDcReminderService(inShop)
            .UseMultiDcGrainDirectoryAsDefault(inShop).AddMultiDcGrainStorageAsDefault(inShop));
        return builder.Build();
    }

    private static GrainId GrainOf(string name) => GrainId.Create("cart", $"{{{name}/ж}}");

    private static string Describe(List<string> items) => string.Join(' ', items.CountBy(static item => item));

    private static string Describe(ReminderEntry? row) => $"{row?.ReminderName} {row?.StartAt:O} {row?.Period}";

    private static string Describe(MembershipEntry? row) => $"{row?.SiloAddress.ToParsableString()} {row?.Status} {row?.IAmAliveTime:O}";

    private static string Describe(GrainAddress? address) => $"{address?.SiloAddress?.ToParsableString()} {address?.ActivationId}";

    private async Task<string> StoreStateAsync(string stateName, string name, int repetitions)
    {
        List<string> items = [.. Enumerable.Repeat($"{name}-item", repetitions)];
        await Storage.WriteStateAsync(stateName, GrainOf(name), new GrainState<List<string>>(items));
        return Describe(items);
    }

    private async Task<string> ReadStateAsync(string stateName, string name)
    {
        var state = new GrainState<List<string>>([]);
        await Storage.ReadStateAsync(stateName, GrainOf(name), state);
        return Describe(state.State!);
    }

    private async Task<string> StoreReminderAsync(string name)
    {
        var row = new ReminderEntry { GrainId = GrainOf(name), ReminderName = "pay", StartAt = Noon, Period = TimeSpan.FromDays(3) };
        await Services.GetRequiredService<IReminderTable>().UpsertRow(row);
        return Describe(row);
    }

    private async Task<string> ReadReminderAsync(string name)
    {
        var table = await Services.GetRequiredService<IReminderTable>().ReadRows(0, uint.MaxValue);
        return Describe(table.Reminders.SingleOrDefault(row => row.GrainId == GrainOf(name)));
    }

    private async Task<string> StoreMemberAsync(string name)
    {
        var table = Services.GetRequiredService<IMembershipTable>();
        await table.InitializeMembershipTableAsync(true);
        var before = await table.ReadAllAsync();
        var row = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, 1, before.Members.Count + 1),
            Status = SiloStatus.Active,
            HostName = "web",
            SiloName = name,
            StartTime = Noon,
            IAmAliveTime = Noon,
        };
        await table.InsertRowAsync(row, before.Version.Next());
        row.IAmAliveTime = Noon.AddHours(1);
        await table.UpdateIAmAliveAsync(row);
        return Describe(row);
    }

    private async Task<string> ReadMemberAsync(string name)
    {
        var table = await Services.GetRequiredService<IMembershipTable>().ReadAllAsync();
        return Describe(table.Members.Select(static member => member.Item1).SingleOrDefault(row => row.SiloName == name));
    }

    private async Task<string> StoreAddressAsync(string name)
    {
        var address = new GrainAddress
        {
            GrainId = GrainOf(name),
            SiloAddress = SiloAddress.New(IPAddress.Loopback, 1, 1),
            ActivationId = ActivationId.NewId(),
            MembershipVersion = new(1),
        };
        await Directory.Register(address, null);
        return Describe(address);
    }

    private async Task<string> ReadAddressAsync(string name) => Describe(await Directory.Lookup(GrainOf(name)));

    private async Task<string> StoreCachedAsync(string name)
    {
        var options = new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromDays(30) };
        await Services.GetRequiredService<IDistributedCache>().SetStringAsync(name, $"page of {name}", options);
        return $"page of {name}";
    }

    private async Task<string> ReadCachedAsync(string name) =>
        $"{await Services.GetRequiredService<IDistributedCache>().GetStringAsync(name)}";

    private async Task<string> StoreCookieAsync(string name)
    {
        await Expect.AppliedAsync(client.PutAsync(Keyspaces.Shop, $"cookie/{name}", Services.GetDataProtector("cookies").Protect(name)));
        return name;
    }

    private async Task<string> ReadCookieAsync(string name) =>
        Services.GetDataProtector("cookies").Unprotect((await client.Keyspace(Keyspaces.Shop).GetStringAsync($"cookie/{name}"))!);
}
