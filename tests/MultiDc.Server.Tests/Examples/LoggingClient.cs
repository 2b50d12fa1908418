using Microsoft.Extensions.Logging;
using MultiDc.Client;

namespace MultiDc.Server.Tests.Examples;

#pragma warning disable CA1848 // The example of docs/develop/keys.md logs in the simplest way.

#region wrapper
internal sealed class LoggingClient(IMultiDcClient inner, ILogger logger) : DelegatingMultiDcClient(inner)
{
    public override Task<WriteResult> DropKeyspaceAsync(string keyspace, CancellationToken cancellationToken = default)
    {
        logger.LogWarning("Dropping keyspace {Keyspace}", keyspace);
        return base.DropKeyspaceAsync(keyspace, cancellationToken);
    }

    protected override IMultiDcClient Wrap(IMultiDcClient inner) => new LoggingClient(inner, logger);
}
#endregion
