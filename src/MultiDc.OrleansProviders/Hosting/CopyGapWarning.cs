using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace MultiDc.OrleansProviders.Hosting;

/// <summary>Warns of a storage that a move leaves out. It may be a new one, so this is no reason to refuse the start.</summary>
internal sealed partial class CopyGapWarning(IServiceProvider services, ILogger<CopyGapWarning> logger) : IConfigurationValidator
{
    public void ValidateConfiguration()
    {
        var storages = services.GetServices<IConfigurationValidator>().OfType<ProviderValidator>()
            .Where(static provider => provider.Options is MultiDcStorageOptions)
            .Select(static provider => (provider.Name, ((MultiDcStorageOptions)provider.Options).CopyFrom))
            .ToLookup(static storage => !string.IsNullOrEmpty(storage.CopyFrom));
        if (storages.Contains(true))
        {
            foreach (var name in storages[false].Select(static one => one.Name).Except(storages[true].Select(static one => one.CopyFrom!)))
            {
                LogGap(logger, name);
            }
        }
    }

    [LoggerMessage(
        6343, LogLevel.Warning,
        "Other grain storages have CopyFrom, but {Storage} has none. If it had another provider, stop the silo and set CopyFrom")]
    private static partial void LogGap(ILogger logger, string storage);
}
