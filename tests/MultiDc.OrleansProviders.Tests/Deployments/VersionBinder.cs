using Newtonsoft.Json.Serialization;
using Orleans.Serialization;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>Resolves the type names in a state to the classes of one version, as a process that has only that version would.</summary>
internal sealed class VersionBinder(Func<string, Type?> resolve) : DefaultSerializationBinder
{
    public void AddTo(ISiloBuilder silo) =>
        silo.Configure<OrleansJsonSerializerOptions>(options => options.JsonSerializerSettings.SerializationBinder = this);

    public override Type BindToType(string? assemblyName, string typeName) =>
        resolve(assemblyName is null ? typeName : $"{typeName}, {assemblyName}")
        ?? throw new Newtonsoft.Json.JsonSerializationException($"This version has no type {typeName}.");
}
