using System.Diagnostics;
using System.Globalization;
using MultiDc.Client;

namespace MultiDc.Upgrade.Frozen;

/// <summary>Transactions that are prepared but not finished when their silos die. Each adds 1 to all the accounts of its worker.</summary>
internal sealed class Transfers(IMultiDcClient client)
{
    public const string Kind = "transfers";

    private const string Keyspace = "bank";
    private const string Whole = "none is lost or partial";
    private const int Workers = 16;
    private const int Accounts = 8;

    private readonly int[] acknowledged = new int[Workers];

    /// <summary>Prints a fact for each worker. Its name consists of the worker's number and its acknowledged transactions.</summary>
    public async Task InterruptAsync(int[] siloProcessIds)
    {
        var silos = Array.ConvertAll(siloProcessIds, Process.GetProcessById);
        var work = Task.WhenAll(Enumerable.Range(0, Workers).Select(WorkAsync));
        await Expect.EventuallyAsync("transactions", () => Task.FromResult(acknowledged.Min()), static count => count >= 2);
        Array.ForEach(silos, static silo => silo.Kill());
        await work;
        for (var worker = 0; worker < Workers; worker++)
        {
            Console.WriteLine($"{Kind}\t{worker} {acknowledged[worker]}\t{Whole}");
        }
    }

    public async Task<string> ReadAsync(string name)
    {
        var (worker, count) = (name.Split(' ')[0], long.Parse(name.Split(' ')[1], CultureInfo.InvariantCulture));
        var balances = new List<long>();
        for (var account = 0; account < Accounts; account++)
        {
            balances.Add(await client.Keyspace(Keyspace).GetNumberAsync($"{worker}/{account}"));
        }

        // The interrupted transaction may have been committed.
        var isWhole = balances.Distinct().Count() == 1 && balances[0] - count is 0 or 1;
        return isWhole ? Whole : string.Join(' ', balances);
    }

    private async Task WorkAsync(int worker)
    {
        var additions = Enumerable.Range(0, Accounts).Select(account => Do.Add($"{worker}/{account}", 1));
        while (await client.BatchAsync(Keyspace, [], additions, [], timeout: TimeSpan.FromSeconds(10)) is Applied)
        {
            acknowledged[worker]++;
        }
    }
}
