using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Trials.Bench;

/// <summary>Measures MultiDc through one client. All logical clients share it, as in the process of a web app.</summary>
/// <param name="client">The client.</param>
/// <param name="links">Its connections to the datacenters. Null: pings are not possible, and servers do not report their resources.</param>
/// <param name="keyspace">The keyspace for the keys.</param>
/// <param name="timeout">The time limit of an operation.</param>
internal sealed class MultiDcTarget(IMultiDcClient client, IDatacenterLinks? links, string keyspace, TimeSpan timeout)
    : IBenchTarget, ITransferTarget
{
    private static readonly TimeSpan UsageTimeout = TimeSpan.FromSeconds(3);

    public string Name => "multidc";

    public async ValueTask<OperationOutcome> PutAsync(int number, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken) =>
        OutcomeOf(await client.PutAsync(keyspace, key, value, timeout, cancellationToken).ConfigureAwait(false));

    public async ValueTask<OperationOutcome> TransferAsync(
        int number, string from, string to, int amount, CancellationToken cancellationToken)
    {
        return OutcomeOf(await client.TransactAsync(keyspace, MoveAsync, timeout, cancellationToken).ConfigureAwait(false));

        async Task MoveAsync(MultiDcTransaction transaction)
        {
            await transaction.LoadAsync(from, to).ConfigureAwait(false);
            transaction.PutBytes(from, Accounts.ToBytes(await transaction.GetNumberAsync(from).ConfigureAwait(false) - amount));
            transaction.PutBytes(to, Accounts.ToBytes(await transaction.GetNumberAsync(to).ConfigureAwait(false) + amount));
        }
    }

    public async ValueTask<long?> GetBalanceAsync(string account, CancellationToken cancellationToken) =>
        await client.GetAsync(keyspace, account, timeout, cancellationToken).ConfigureAwait(false) is ReadServed { Entry: { } entry }
            ? Accounts.ToBalance(entry.Value.Span)
            : null;

    public async ValueTask<OperationOutcome> GetAsync(int number, ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        await client.GetAsync(keyspace, key, timeout, cancellationToken).ConfigureAwait(false) switch
        {
            ReadServed { Entry: not null } => OperationOutcome.Done,
            ReadServed => OperationOutcome.Absent,
            ReadRejected rejected => Rejected(rejected.Reason),
            _ => OperationOutcome.Unknown,
        };

    public async ValueTask<OperationOutcome> ScanAsync(int number, ReadOnlyMemory<byte> after, int limit, CancellationToken cancellationToken) =>
        await client.ScanPageAfterAsync(keyspace, BenchData.PrefixBytes, limit, after, timeout, cancellationToken).ConfigureAwait(false) is { Rejection: { } rejection }
            ? Rejected(rejection.Reason)
            : OperationOutcome.Done;

    public async ValueTask<OperationOutcome> PingAsync(int number, CancellationToken cancellationToken)
    {
        // Ping all datacenters in turn, because the leaders of many shards are in all of them.
        if (links is null || !links.TryGetLink(links.Datacenters[number % links.Datacenters.Count], out var link) || !link.TryGetGrain<IPingGrain>("bench", out var grain))
        {
            return Rejected(RejectionReason.Unavailable);
        }

        await grain.PingAsync().WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
        return OperationOutcome.Done;
    }

    public async Task<IReadOnlyList<ServerUsage>> GetUsageAsync(CancellationToken cancellationToken)
    {
        var silos = await Task.WhenAll((links?.Datacenters ?? []).Select(AskAsync)).ConfigureAwait(false);
        return [.. silos.SelectMany(static each => each)];

        async Task<IEnumerable<ServerUsage>> AskAsync(DatacenterId datacenter)
        {
            try
            {
                return links!.TryGetLink(datacenter, out var link) && link.TryGetGrain<IUsageGrain>(datacenter.Value, out var grain)
                    ? (await grain.GetUsageAsync().WaitAsync(UsageTimeout, cancellationToken).ConfigureAwait(false)).Select(static silo =>
                        new ServerUsage(silo.Process.ToString(), silo.ProcessorTime, silo.AllocatedBytes, silo.DiskBytes, silo.Flushes))
                    : [];
            }
            catch (Exception)
            {
                cancellationToken.ThrowIfCancellationRequested();

                // If a datacenter is missing, report no resources at all. Otherwise the sum would look complete.
                return [new ServerUsage($"{datacenter} does not answer {Guid.NewGuid()}", default, null, null, null)];
            }
        }
    }

    private static OperationOutcome OutcomeOf(WriteResult result) => result switch
    {
        Applied => OperationOutcome.Done,
        Rejected rejected => Rejected(rejected.Reason) with { Refusal = rejected },
        _ => OperationOutcome.Unknown,
    };

    private static OperationOutcome Rejected(RejectionReason reason) => new($"rejected: {System.Text.Json.JsonNamingPolicy.KebabCaseLower.ConvertName(reason.ToString())}");
}
