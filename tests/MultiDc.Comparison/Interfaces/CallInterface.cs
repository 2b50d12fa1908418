using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;

namespace MultiDc.Comparison.Interfaces;

[Alias("MultiDc.Comparison.IEchoGrain")]
internal interface IEchoGrain : IGrainWithStringKey
{
    Task<byte[]> EchoAsync(byte[] value);

    Task<SiloAddress> GetSiloAsync();
}

internal sealed class EchoGrain(ILocalSiloDetails silo) : Orleans.Grain, IEchoGrain
{
    public Task<byte[]> EchoAsync(byte[] value) => Task.FromResult(value);

    public Task<SiloAddress> GetSiloAsync() => Task.FromResult(silo.SiloAddress);
}

/// <summary>Calls of global grains in the caller's silo and in another cluster, beside plain Orleans with two silos.</summary>
internal static class CallInterface
{
    private const string Near = "near";
    private const string Far = "far";

    public static async Task<List<Load>> PrepareAsync(Stage stage)
    {
        var near = await stage.StartSiloAsync(Near, typeof(EchoGrain), UseGlobalGrains);
        var far = await stage.StartSiloAsync(Far, typeof(EchoGrain), UseGlobalGrains);
        var plainNear = await stage.StartSiloAsync("plain", typeof(EchoGrain), static _ => { });
        var plainFar = await stage.StartSiloAsync("plain", typeof(EchoGrain), static _ => { }, AddressOf(plainNear).Endpoint);
        return
        [
            .. await PlaceAsync(Load.MultiDc, Near, near, near), .. await PlaceAsync("Orleans", Near, plainNear, plainNear),
            .. await PlaceAsync(Load.MultiDc, Far, near, far), .. await PlaceAsync("Orleans", Far, plainNear, plainFar),
        ];
    }

    private static void UseGlobalGrains(ISiloBuilder silo) => silo.AddMultiDcGrainStorageAsDefault().UseMultiDcGlobalGrains(static global =>
    {
        global.AllApplicationGrains = true;
        global.Home = static grain => grain.Key.AsSpan().StartsWith("far/"u8) ? Far : Near;
    });

    private static SiloAddress AddressOf(IServiceProvider silo) => silo.GetRequiredService<ILocalSiloDetails>().SiloAddress;

    private static async Task<IEnumerable<Load>> PlaceAsync(string system, string home, IServiceProvider caller, IServiceProvider owner)
    {
        // Plain Orleans has no homes, so it gets a hint.
        RequestContext.Set(IPlacementDirector.PlacementHintKey, AddressOf(owner));
        await RequirePlacesAsync(GrainsOf(owner));
        var grains = GrainsOf(caller);
        return ValueLoads.Sizes.Select(LoadOf);

        Load LoadOf(int bytes)
        {
            var value = RandomNumberGenerator.GetBytes(bytes);
            var scenario = new Scenario(home == Near ? "Grain call: same silo" : "Grain call: other cluster", ValueLoads.Describe(bytes));
            var load = Load.OfCallers(scenario, system, Load.Callers, one => EchoAsync(grains[one], value));
            return load with { VerifyAsync = () => RequirePlacesAsync(grains) };
        }

        IEchoGrain[] GrainsOf(IServiceProvider silo)
        {
            var factory = silo.GetRequiredService<IGrainFactory>();
            return [.. Enumerable.Range(0, Load.Callers).Select(one => factory.GetGrain<IEchoGrain>($"{home}/{one}"))];
        }

        async Task RequirePlacesAsync(IEchoGrain[] placed)
        {
            var silos = await Task.WhenAll(placed.Select(static grain => grain.GetSiloAsync()));
            Load.Require(silos.All(AddressOf(owner).Equals), $"a grain of {system} is not in the {home} silo");
        }
    }

    private static async Task EchoAsync(IEchoGrain grain, byte[] value) =>
        Load.Require((await grain.EchoAsync(value)).SequenceEqual(value), "a call has returned another value");
}
