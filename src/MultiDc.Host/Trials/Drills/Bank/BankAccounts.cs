using System.Globalization;
using MultiDc.Client;
using MultiDc.Raft;

namespace MultiDc.Trials.Drills.Bank;

/// <summary>Creates the keyspace and its accounts.</summary>
internal sealed record OpenAccountsOrder(int Shards) : Order;

/// <summary>Accounts in a keyspace of their own. Transfers never change their sum.</summary>
internal sealed class BankAccounts(IMultiDcClient client, string keyspace, string[] accounts)
{
    private const int OpeningAttempts = 3;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    public long OpeningSum => accounts.Length * BankOptions.OpeningBalance;

    public Func<MultiDcTransaction, Task> ChooseTransfer(IRandomSource random)
    {
        var (at, amount) = (random.Next(0, accounts.Length), random.Next(1, 100));
        var (from, to) = (accounts[at], accounts[(at + random.Next(1, accounts.Length)) % accounts.Length]);
        return async transaction =>
        {
            await transaction.LoadAsync(from, to);
            transaction.PutValue(from, await transaction.GetNumberAsync(from) - amount);
            transaction.PutValue(to, await transaction.GetNumberAsync(to) + amount);
        };
    }

    /// <summary>Reads the sum in this keyspace, or in a copy of it. Null if the read was not served.</summary>
    public async Task<long?> SumAsync(string of, TimeSpan timeout) => (await AuditAsync(of, timeout)).Sum;

    public async Task<(long? Sum, RejectionReason? Reason)> AuditAsync(string of, TimeSpan timeout)
    {
        var read = await client.GetManyAsync(of, accounts, timeout);
        return read.Rejection is { } rejection ? (null, rejection.Reason)
            : (read.Entries.Sum(static entry => long.Parse(entry?.ValueText() ?? "0", CultureInfo.InvariantCulture)), null);
    }

    // Adding under a condition opens the accounts once, even if an attempt with an unknown outcome arrives late.
    public async Task OpenAsync(int shards, CancellationToken stop)
    {
        for (var attempt = 1; ; attempt++)
        {
            var result = await CreateAsync();
            result = result is Applied ? await client.TransactAsync(keyspace, FillAsync, Patience, stop) : result;
            if (result is Applied)
            {
                return;
            }

            if (attempt == OpeningAttempts)
            {
                throw new DrillFailedException($"the accounts were not opened: {result}".ReplaceLineEndings(" "));
            }
        }

        async Task<WriteResult> CreateAsync()
        {
            if (await client.ListKeyspacesAsync(stop) is not { } existing)
            {
                return new Rejected(RejectionReason.Unavailable, "no datacenter returned its keyspaces");
            }

            var hasFollowerCommits = existing.Any(static one => one is { Name: DrillWorkload.Keyspace, HasFollowerCommits: true });
            return await client.CreateKeyspaceAsync(
                new(keyspace, shards, default) { HasTransactions = true, HasFollowerCommits = hasFollowerCommits }, stop);
        }

        async Task FillAsync(MultiDcTransaction transaction)
        {
            if (await transaction.GetStringAsync(accounts[0]) is null)
            {
                Array.ForEach(accounts, account => transaction.Add(account, BankOptions.OpeningBalance));
            }
        }
    }
}
