using System.Text;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>How a test's state is stored.</summary>
public enum StoredAs
{
    Json,
    Exact,
    Binary,
}

/// <summary>Gives a test one silo with the classes of <see cref="V1"/>, and one with those of <see cref="V2"/>.</summary>
public abstract class TwoVersionTests : ProviderTests
{
    protected const string Name = "state";
    protected const string Key = $"default/state/{{cart/ada}}/{Name}";

    protected StoredAs Form { get; set; }

    /// <summary>Null lets the storage work as it does for a tool.</summary>
    protected IGrainContextAccessor? Activations { get; set; }

    protected IServiceProvider Old => field ??= SiloOf(nameof(V1), nameof(V2));

    protected IServiceProvider New => field ??= SiloOf(nameof(V2), nameof(V1));

    protected static async Task<GrainState<T>> ReadAsync<T>(IServiceProvider silo)
    {
        var state = new GrainState<T>();
        await silo.Storage().ReadStateAsync(Name, Given.Ada, state);
        return state;
    }

    protected static Task WriteAsync<T>(IServiceProvider silo, IGrainState<T> state) =>
        silo.Storage().WriteStateAsync(Name, Given.Ada, state);

    protected static Task CreateAsync<T>(IServiceProvider silo, T state) => WriteAsync(silo, new GrainState<T>(state));

    protected static async Task ChangeAsync<T>(IServiceProvider silo, Action<T> change)
    {
        var state = await ReadAsync<T>(silo);
        change(state.State!);
        await WriteAsync(silo, state);
    }

    protected async Task<byte[]> StoredBytesAsync() => (await Keyspace.GetEntryAsync(Key))!.Value["1:".Length..].ToArray();

    protected async Task<string> StoredAsync() => Encoding.UTF8.GetString(await StoredBytesAsync());

    protected async Task RequireFormAsync(StoredAs form) => Assert.Equal(form, await StoredAsync() switch
    {
        ['#', '\n', ..] => StoredAs.Exact,
        ['#', ..] => StoredAs.Binary,
        _ => StoredAs.Json,
    });

    private IServiceProvider SiloOf(string own, string other) => Silo(silo =>
    {
        silo.AddMultiDcGrainStorageAsDefault(
            options => options.StateFormat = Form == StoredAs.Binary ? GrainStateFormat.Binary : GrainStateFormat.Json);
        if (Activations is not null)
        {
            silo.Services.AddSingleton(Activations);
        }

        new VersionBinder(name => Type.GetType(name.Replace($".{other}+", $".{own}+", StringComparison.Ordinal))).AddTo(silo);
    });
}
