using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Routing.Settings;
using Orleans.Providers;
using Orleans.Storage;

[assembly: RegisterProvider("MultiDc", "GrainStorage", "Silo", typeof(StorageBuilder))]
[assembly: RegisterProvider("MultiDc", "Reminders", "Silo", typeof(ReminderBuilder))]
[assembly: RegisterProvider("MultiDc", "GrainDirectory", "Silo", typeof(DirectoryBuilder))]
[assembly: RegisterProvider("MultiDc", "Clustering", "Silo", typeof(ClusteringBuilder))]
[assembly: RegisterProvider("MultiDc", "Clustering", "Client", typeof(ClusteringBuilder))]

namespace MultiDc.OrleansProviders.Hosting;

/// <summary>Adds a provider whose section of the configuration says <c>"ProviderType": "MultiDc"</c>.</summary>
internal abstract partial class ProviderBuilder
{
    protected static Action<OptionsBuilder<TOptions>> From<TOptions>(IConfigurationSection section)
        where TOptions : MultiDcProviderOptions => builder => builder.Configure<IServiceProvider>((options, services) =>
    {
        Bind(section, options);
        List<string> known = ["ProviderType", .. typeof(TOptions).GetProperties().Select(static property => property.Name)];
        if (options is MultiDcStorageOptions storage)
        {
            known.Add("SerializerKey");
            if (section["SerializerKey"] is { Length: > 0 } key)
            {
                storage.GrainStorageSerializer = services.GetKeyedService<IGrainStorageSerializer>(key)
                    ?? throw new OrleansConfigurationException(
                        $"{section.Path}:SerializerKey is '{key}', but no IGrainStorageSerializer has this key. Add a keyed one.");
            }
        }

        // A misspelled Keyspace or Application would silently mean other data.
        if (section.GetChildren().FirstOrDefault(child => !known.Contains(child.Key, StringComparer.OrdinalIgnoreCase)) is { } unknown)
        {
            throw new OrleansConfigurationException($"{unknown.Path} is not a setting. This provider knows: {string.Join(", ", known)}");
        }
    }).PostConfigure<ILogger<ProviderBuilder>>((options, logger) =>
    {
        foreach (var setting in DoubtfulSetting.FindAll(section, options, ignoresEmptyModes: true))
        {
            LogDoubtful(logger, setting.Warning);
        }
    });

    private static void Bind(IConfigurationSection section, object options)
    {
        IConfigurationSection copy;
        try
        {
            copy = DoubtfulSetting.Prepare(section, options, ignoresEmptyModes: true);
        }
        catch (InvalidOperationException duration)
        {
            throw new OrleansConfigurationException(duration.Message, duration);
        }

        if (SizeSettings.Expand(copy, options.GetType()) is [var problem, ..])
        {
            throw new OrleansConfigurationException(problem);
        }

        copy.Bind(options);
    }

    [LoggerMessage(6304, LogLevel.Warning, "The provider setting {Problem}")]
    private static partial void LogDoubtful(ILogger logger, string problem);
}

internal sealed class StorageBuilder : ProviderBuilder, IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddMultiDcGrainStorage(name!, From<MultiDcStorageOptions>(configurationSection));
}

internal sealed class ReminderBuilder : ProviderBuilder, IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseMultiDcReminderService(From<MultiDcReminderTableOptions>(configurationSection));
}

internal sealed class DirectoryBuilder : ProviderBuilder, IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddMultiDcGrainDirectory(name!, From<MultiDcGrainDirectoryOptions>(configurationSection));
}

internal sealed class ClusteringBuilder : ProviderBuilder, IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseMultiDcClustering(From<MultiDcClusteringOptions>(configurationSection));

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseMultiDcClustering(From<MultiDcClusteringOptions>(configurationSection));
}
