using Microsoft.Extensions.Options;
using MultiDc.Client;

namespace MultiDc.Shop;

/// <summary>Turns transactions on if the shop hosts MultiDc itself. Elsewhere the operator decides, because it is final.</summary>
internal sealed partial class OwnKeyspace(IMultiDcClient client, IOptions<ShopOptions> options, ILogger<OwnKeyspace> log)
    : BackgroundService
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (true)
        {
            switch (await client.AlterKeyspaceAsync(options.Value.Keyspace, new() { TurnsTransactionsOn = true }, stoppingToken))
            {
                case Applied:
                    return;
                case Rejected { Reason: RejectionReason.InvalidArgument or RejectionReason.AccessDenied } refused:
                    LogRefused(log, options.Value.Keyspace, refused.Detail);
                    return;
                default:
                    // The silo needs some seconds to create the keyspace.
                    await Task.Delay(Pause, stoppingToken);
                    break;
            }
        }
    }

    [LoggerMessage(7902, LogLevel.Warning, "Keyspace {Keyspace} gets no transactions: {Problem}")]
    private static partial void LogRefused(ILogger log, string keyspace, string problem);
}
