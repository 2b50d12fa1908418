using System.Net;
using MultiDc.Server.Hosting;
using MultiDc.Storage;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.Tests.Support;

/// <summary>Values and short forms that several tests need.</summary>
internal static class Given
{
    public static readonly DateTime Noon = new DateTime(2026, 1, 31, 12, 0, 0, DateTimeKind.Utc).AddTicks(1234567);

    public static readonly GrainId Ada = GrainId.Create("cart", "ada");

    public static SiloAddress Address(int number, int generation = 7) =>
        SiloAddress.New(IPAddress.Parse("10.0.0.1"), 1000 + number, generation);

    public static MemoryDisk NewDisk() => new(new(new MultiDcOptions().ClusterId, Guid.NewGuid()));

    /// <summary>As if all classes were marked <see cref="ClusterGrainAttribute"/>, so that several clusters can run them.</summary>
    public static ISiloBuilder WithClusterGrains(this ISiloBuilder silo) =>
        silo.Configure<MultiDcGlobalGrainOptions>(static options => options.AllApplicationGrains = false);

    public static IGrainStorage Storage(this IServiceProvider services, string name = "Default") =>
        services.GetRequiredKeyedService<IGrainStorage>(name);

    public static async Task<GrainState<Basket>> ReadAsync(this IGrainStorage storage, GrainId grain, string name = "state")
    {
        var state = new GrainState<Basket>(new() { Item = "left over" }, "17") { RecordExists = true };
        await storage.ReadStateAsync(name, grain, state);
        return state;
    }

    /// <summary>Reads, then writes.</summary>
    public static async Task<GrainState<Basket>> SetAsync(this IGrainStorage storage, GrainId grain, string item, string name = "state")
    {
        var state = await storage.ReadAsync(grain, name);
        state.State = new() { Item = item };
        await storage.WriteStateAsync(name, grain, state);
        return state;
    }

    public static async Task<string?> ItemAsync(this IGrainStorage storage, GrainId grain, string name = "state") =>
        (await storage.ReadAsync(grain, name)).State!.Item;

    /// <summary>Looks again and again. The limit is only for failing.</summary>
    public static async Task UntilAsync(Func<Task<bool>> isSo, Func<string> describe)
    {
        for (var i = 0; !await isSo(); i++)
        {
            Assert.True(i < 2400, $"It has not happened within two minutes: {(i < 2400 ? "" : describe())}");
            await Task.Delay(50);
        }
    }

    public static Task UntilAsync(Func<bool> isSo, Func<string> describe) => UntilAsync(() => Task.FromResult(isSo()), describe);
}

[GenerateSerializer, Alias("Basket")]
public sealed class Basket
{
    [Id(0)]
    public string? Item { get; set; }
}
