using System.Text;
using Orleans.Storage;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>Writes one state through the storages of different silos, and gives access to its bytes.</summary>
public abstract class StoredStateTests : ProviderTests
{
    protected const int DifferenceEvent = 6335;
    protected const int NotBinaryEvent = 6336;

    private const string Name = "state";
    private const string Key = $"default/state/{{cart/ada}}/{Name}";

    protected IServiceProvider Json => field ??= SiloWith(static _ => { });

    protected IServiceProvider Binary => field ??= SiloWith(static options => options.StateFormat = GrainStateFormat.Binary);

    protected IServiceProvider Lenient => field ??= SiloWith(static options => options.StrictStateChecks = false);

    /// <summary>Orleans' own JSON serializer, which an application may use to read the stored bytes.</summary>
    protected IGrainStorageSerializer OfOrleans => Json.GetRequiredService<IGrainStorageSerializer>();

    protected static async Task<T> ReadAsync<T>(IServiceProvider silo)
    {
        var state = new GrainState<T>();
        await silo.Storage().ReadStateAsync(Name, Ada, state);
        return state.State!;
    }

    protected static string Golden(string file) =>
        File.ReadAllText(Repository.PathOf($"tests/MultiDc.OrleansProviders.Tests/Formats/{file}")).ReplaceLineEndings("\n").TrimEnd();

    protected IServiceProvider SiloWith(Action<MultiDcStorageOptions> configure) =>
        Silo(silo => silo.AddMultiDcGrainStorageAsDefault(configure));

    protected async Task<T> RoundTripAsync<T>(IServiceProvider silo, T state)
    {
        await Keyspace.DeleteAsync(Key);
        await silo.Storage().WriteStateAsync(Name, Ada, new GrainState<T>(state));
        return await ReadAsync<T>(silo);
    }

    protected async Task<byte[]> StoredBytesAsync() => (await Keyspace.GetEntryAsync(Key))!.Value["1:".Length..].ToArray();

    protected async Task<string> StoredAsync() => Encoding.UTF8.GetString(await StoredBytesAsync());

    protected Task StoreAsync(string content) => Keyspace.PutAsync(Key, $"1:{content}");
}
