using Microsoft.Extensions.Options;
using MultiDc.Client;

namespace MultiDc.Shop;

/// <summary>Turns transactions on if the shop hosts MultiDc itself. Elsewhere the operator decides, because it is final.</summary>
internal sealed class OwnKeyspace(IMultiDcClient client, IOptions<ShopOptions> options) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // The silo needs some seconds to create the keyspace.
        while (await client.AlterKeyspaceAsync(options.Value.Keyspace, new() { TurnsTransactionsOn = true }, stoppingToken) is not Applied)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(200), stoppingToken);
        }
    }
}
