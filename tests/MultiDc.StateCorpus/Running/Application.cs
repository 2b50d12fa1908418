using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.OrleansProviders;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Storage;

namespace MultiDc.StateCorpus.Running;

/// <summary>Stores objects through the public API, with the services of a silo that is never started.</summary>
internal sealed class Application
{
    private const string Name = "corpus";

    private static readonly GrainId Grain = GrainId.Create("corpus", "one");

    private readonly IMultiDcClient client = DispatchProxy.Create<IMultiDcClient, MemoryClient>();
    private readonly Setup setup;
    private readonly IGrainStorage storage;

    public Application(Setup setup)
    {
        this.setup = setup;
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(client);
        builder.UseOrleans(silo => silo.UseLocalhostClustering().AddMultiDcGrainStorage(Name, Configure));
        if (setup.Types == SiloTypes.AddJsonSerializer)
        {
            builder.Services.AddSerializer(static serializer => serializer.AddJsonSerializer(IsForeign));
        }
        else if (setup.Types == SiloTypes.AllowAllTypes)
        {
            builder.Services.Configure<TypeManifestOptions>(static types => types.AllowAllTypes = true);
        }

        Services = builder.Build().Services;
        storage = Services.GetRequiredKeyedService<IGrainStorage>(Name);
    }

    public IServiceProvider Services { get; }

    public MemoryClient Memory => (MemoryClient)client;

    public Task WriteAsync<T>(T state) => setup.Format == StoredAs.Value
        ? client.Keyspace(Name).PutValueAsync(Name, state)
        : storage.WriteStateAsync(Name, Grain, new GrainState<T>(state));

    // This is not an async method, because compiling one for each state type would slow down the run.
    public T Read<T>()
    {
        if (setup.Format == StoredAs.Value)
        {
            return client.Keyspace(Name).GetValueAsync<T>(Name).GetAwaiter().GetResult()!;
        }

        var state = new GrainState<T>();
        storage.ReadStateAsync(Name, Grain, state).GetAwaiter().GetResult();
        return state.State!;
    }

    private static bool IsForeign(Type type) =>
        type.Namespace?.Split('.') is [.., "Plain" or "Messages"] or ["Google" or "NodaTime", ..] or ["Microsoft", "FSharp", ..];

    private void Configure(MultiDcStorageOptions options)
    {
        if (setup.Format == StoredAs.Binary)
        {
            options.StateFormat = GrainStateFormat.Binary;
        }
    }
}
