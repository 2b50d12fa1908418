using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using Orleans.Storage;

namespace MultiDc.OrleansProviders;

/// <summary>The options of a grain storage. They are named like the storage.</summary>
public sealed class MultiDcStorageOptions : MultiDcProviderOptions, IStorageProviderSerializerOptions
{
    /// <summary>Converts state to bytes. Default: the keyed serializer with the storage's name, else the silo's default, JSON.</summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    /// <summary>
    /// The format in which states are written. Both are always readable, so you can change it at any time. Default: JSON.
    /// </summary>
    public GrainStateFormat StateFormat { get; set; }

    /// <summary>
    /// Default: true, which refuses a write if the state would read back with a difference that no converter of yours has made. False
    /// refuses it only if a public or marked member would lose data, and logs a warning for other differences.
    /// </summary>
    public bool StrictStateChecks { get; set; } = true;

    /// <summary>
    /// The name of the grain storage that had the state until now. A state that MultiDc does not have is copied from there when it is first
    /// read. That storage is only read. No silo may write to it any more.
    /// </summary>
    public string? CopyFrom { get; set; }

    /// <summary>
    /// True lets a <c>JournaledGrain</c> repeat its events after a conflict, on top of what another cluster has written. That is right only
    /// for events that do not depend on the state. Default: false, which ends the activation and fails the calls that have raised them.
    /// </summary>
    public bool MergeJournals { get; set; }

    internal TimeProvider Time { get; set; } = TimeProvider.System;

    internal override IEnumerable<string> OwnProblems(IServiceProvider services, string name)
    {
        if (name == "multidc" && services.HostsMultiDc())
        {
            yield return "A silo with UseMultiDc keeps its list of keyspaces in the storage named 'multidc', and needs that list to "
                + "reach MultiDc. Give this storage another name.";
        }

        if (!Enum.IsDefined(StateFormat))
        {
            yield return $"StateFormat is {StateFormat}. Set it to Json or Binary.";
        }

        if (string.IsNullOrEmpty(CopyFrom))
        {
            yield break;
        }

        if (!services.GetRequiredService<IServiceProviderIsKeyedService>().IsKeyedService(typeof(IGrainStorage), CopyFrom))
        {
            yield return $"CopyFrom is '{CopyFrom}', but no grain storage has this name. Add the former provider under this name.";
        }

        var all = services.GetRequiredService<IOptionsMonitor<MultiDcStorageOptions>>();
        HashSet<string> visited = [name];
        for (var source = CopyFrom; !string.IsNullOrEmpty(source); source = all.Get(source).CopyFrom)
        {
            if (!visited.Add(source))
            {
                yield return $"CopyFrom leads back to the storage '{source}'. Name the former provider there.";
                yield break;
            }
        }
    }
}
