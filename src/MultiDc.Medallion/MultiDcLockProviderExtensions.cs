using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.Client.Integrations;
using MultiDc.Client.Locks;

namespace MultiDc.Medallion;

/// <summary>The locks of the library DistributedLock, in MultiDc.</summary>
public static class MultiDcLockProviderExtensions
{
    /// <summary>
    /// Registers <see cref="IDistributedLockProvider"/>. Its locks leave nothing behind, so there may be one for each order. It uses the
    /// host's client. If the host has none, it gets one from its configuration.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: a connection to MultiDc, such as the connection string <c>ConnectionStrings:multidc</c>. The keyspace must exist.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>, and the application name in <c>MultiDc:Application</c>, which is required outside
    /// development. A lock is released about 10 seconds after its process fails (<see cref="MultiDcLockProviderOptions.TimeToLive"/>).
    /// </para>
    /// </remarks>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Sets the options.</param>
    /// <example>
    /// <code>
    /// builder.Services.AddMultiDcLockProvider(options => options.Application = "shop");
    /// </code>
    /// </example>
    public static IServiceCollection AddMultiDcLockProvider(
        this IServiceCollection services, Action<MultiDcLockProviderOptions>? configure = null)
    {
        services.TryAddMultiDcClient();
        services.AddOptions<MultiDcLockProviderOptions>()
            .Configure(options => configure?.Invoke(options))
            .PostConfigure<IServiceProvider>(static (options, provider) =>
                options.Complete(provider.GetService<IConfiguration>(), provider.GetService<IHostEnvironment>()))
            .ValidateOnStart();
        services.AddSingleton<IValidateOptions<MultiDcLockProviderOptions>>(
            new OptionRules<MultiDcLockProviderOptions>(Options.DefaultName, static options => options.Problems()));
        PermissionCheck.Add(services, static provider =>
        {
            var options = provider.GetRequiredService<IOptions<MultiDcLockProviderOptions>>().Value;
            var client = provider.GetMultiDcClient(options.ServiceKey, options.ConnectionString);
            var prefix = LockProvider.PrefixOf(options);
            return new(client, options.Keyspace, prefix) { Key = MultiDcLocks.KeyOf(prefix) };
        });
        return services.AddSingleton<IDistributedLockProvider>(static provider =>
        {
            var options = provider.GetRequiredService<IOptions<MultiDcLockProviderOptions>>().Value;
            var locks = provider.GetMultiDcLocks(options.ServiceKey, options.ConnectionString)
                .With(new() { Keyspace = options.Keyspace, TimeToLive = options.TimeToLive });
            return new LockProvider(locks, options, provider.GetService<TimeProvider>() ?? TimeProvider.System);
        });
    }

    /// <summary>
    /// Returns the lock of MultiDc behind a handle. It has the fencing token, and writes that happen only while the lock is held. Keep the
    /// handle, and dispose of it to release the lock.
    /// </summary>
    /// <param name="handle">A handle of a lock of <see cref="AddMultiDcLockProvider"/>.</param>
    /// <exception cref="ArgumentException">The handle is of another provider.</exception>
    /// <exception cref="ObjectDisposedException">The handle is disposed of.</exception>
    public static IHeldLock GetMultiDcLock(this IDistributedSynchronizationHandle handle)
    {
        ArgumentNullException.ThrowIfNull(handle);
        return (handle as LockHandle)?.Held ?? throw new ArgumentException(
            $"A handle of type {handle.GetType()} has no fencing token. Register AddMultiDcLockProvider.", nameof(handle));
    }
}
