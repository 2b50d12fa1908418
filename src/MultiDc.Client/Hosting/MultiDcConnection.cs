using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;

namespace MultiDc.Client;

/// <summary>A client that its creator owns. One is enough for a process. Disposing of it closes its connections.</summary>
public interface IMultiDcConnection : IMultiDcClient, IAsyncDisposable
{
    /// <summary>The locks of this client.</summary>
    IMultiDcLocks Locks { get; }
}

/// <summary>Creates clients without a host or a container.</summary>
public static class MultiDcConnection
{
    /// <summary>The connection string of a silo on this machine that has no configuration.</summary>
    public static string LocalSilo => ConnectionString.LocalSilo;

    /// <summary>Creates a client, and waits until a datacenter is ready, for at most the client's time limit.</summary>
    /// <param name="connectionString">See <see cref="MultiDcClientOptions.Parse"/>.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    /// <exception cref="MultiDcUnavailableException">No datacenter was ready in time, or all refuse this client.</exception>
    public static Task<IMultiDcConnection> ConnectAsync(string connectionString, CancellationToken cancellationToken = default) =>
        ConnectAsync(MultiDcClientOptions.Parse(connectionString), cancellationToken);

    /// <inheritdoc cref="ConnectAsync(string, CancellationToken)" path="/*[not(self::param)]"/>
    /// <param name="configuration">A whole configuration or one section, see <see cref="MultiDcClientOptions.Read"/>.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static Task<IMultiDcConnection> ConnectAsync(IConfiguration configuration, CancellationToken cancellationToken = default) =>
        ConnectAsync(MultiDcClientOptions.Read(configuration), cancellationToken);

    /// <inheritdoc cref="ConnectAsync(string, CancellationToken)" path="/*[not(self::param)]"/>
    /// <param name="options">The options. Do not change them afterwards.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task<IMultiDcConnection> ConnectAsync(MultiDcClientOptions options, CancellationToken cancellationToken = default)
    {
        var (client, parts) = Make(options, null);
        try
        {
            var ring = parts.GetRequiredService<RingCache>();
            var (_, problem) = await ring.GetAsync(options.DefaultTimeout, cancellationToken).ConfigureAwait(false);
            return problem is null ? client : throw new MultiDcUnavailableException(problem.Reason, problem.Detail);
        }
        catch
        {
            await client.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Creates a client, and returns at once. It connects in the background, and its calls wait for that.</summary>
    /// <param name="options">The options. Do not change them afterwards.</param>
    /// <param name="loggers">Where the client logs. Null: nowhere.</param>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    public static IMultiDcConnection Create(MultiDcClientOptions options, ILoggerFactory? loggers = null) => Make(options, loggers).Client;

    private static (IMultiDcConnection Client, IServiceProvider Parts) Make(MultiDcClientOptions options, ILoggerFactory? loggers)
    {
        ArgumentNullException.ThrowIfNull(options);
        MultiDcClientServices.RequireOutside(options);
        var separate = new SeparateClient(options, loggers);
        var locks = separate.Services.GetRequiredService<IMultiDcLocks>();
        return (((MultiDcClient)separate.Client).Owning(separate, locks), separate.Services);
    }
}
