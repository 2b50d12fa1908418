using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace MultiDc.Bank;

/// <summary>
/// Calls the grains. Each call has a line before it, "NUMBER TIMESTAMP KIND KEY ARGUMENT", and one after it if it succeeds: "NUMBER
/// TIMESTAMP RESULT". So the file is complete after a kill too.
/// </summary>
internal sealed partial class Callers(IGrainFactory grains, ITransactionClient transactions, TextWriter events, ILogger<Callers> logger)
{
    private const int AccountsOfHome = 4;
    private const int TransfersPerAudit = 5;
    private const int MaxFinalAttempts = 100;
    private static readonly TimeSpan CallPause = TimeSpan.FromMilliseconds(100);

    private string[] homes = [];
    private string[] accounts = [];
    private int[] successes = [];
    private Task working = Task.CompletedTask;
    private volatile bool isResting;
    private long lastNumber;

    /// <summary>
    /// "work BANK HOME..." starts callers for the grains of these homes, and "rest" ends them. "successes" counts what each caller has
    /// done, and "reads" only what the counters' callers have. "check" reads all once more.
    /// "settle SET HOME" activates a new set of counters, and "pace SET HOME..." calls them at a fixed rate.
    /// </summary>
    public async Task<string> ObeyAsync(string[] order)
    {
        switch (order)
        {
            case ["work", var bank, .. var named]:
                (homes, isResting) = (named, false);
                accounts = [.. homes.SelectMany(home => Enumerable.Range(0, AccountsOfHome).Select(number => $"{home}/{bank}-{number}"))];
                Func<Task>[] steps =
                [
                    .. homes.Select(home => (Func<Task>)(() => CountAsync(home))), BankAsync, () => AppendAsync(bank), .. PriceSteps(bank),
                ];
                successes = new int[steps.Length];
                working = Task.WhenAll(steps.Select(RepeatAsync));
                return "";
            case ["settle", var set, var home]:
                return $"{await SettleAsync(set, home)}";
            case ["pace", var set, .. var named]:
                isResting = false;
                successes = new int[named.Length];
                working = Task.WhenAll(named.Select((home, caller) => PaceAsync(set, home, caller)));
                return "";
            case ["rest"]:
                isResting = true;
                await working;
                return "";
            case ["successes"]:
                return string.Join(' ', successes);
            case ["reads"]:
                return string.Join(' ', successes.Take(homes.Length));
            case ["check", var bank]:
                await Task.WhenAll(homes.Select(home => InsistAsync(() => Task.WhenAll(GetAsync(home), ListAsync($"{home}/{bank}")))));
                await InsistAsync(AuditAsync);
                return "";
            default:
                throw new ArgumentException($"'{string.Join(' ', order)}' is no order");
        }
    }

    private async Task CountAsync(string home)
    {
        var seen = await GetAsync(home);
        if (Random.Shared.Next(3) == 0)
        {
            await RecordAsync("increment", home, $"{seen}", () => grains.GetGrain<ICounterGrain>(home).IncrementAsync(seen));
        }
    }

    private Task<int> GetAsync(string home) => RecordAsync("get", home, "", grains.GetGrain<ICounterGrain>(home).GetAsync);

    // All transactions lock accounts in one order, so none waits for another for ever.
    private Task BankAsync() => Random.Shared.Next(TransfersPerAudit) == 0 ? AuditAsync() : RecordAsync("transfer", "", "", async () =>
    {
        var (pair, amount) = (accounts.Shuffle().Take(2).Order(StringComparer.Ordinal).ToArray(), Random.Shared.Next(1, 100));
        await transactions.RunTransaction(TransactionOption.Create, async () =>
        {
            await grains.GetGrain<IAccountGrain>(pair[0]).AddAsync(-amount);
            await grains.GetGrain<IAccountGrain>(pair[1]).AddAsync(amount);
        });
        return amount;
    });

    private Task AuditAsync() => RecordAsync("audit", "", "", async () =>
    {
        var sum = 0;
        await transactions.RunTransaction(TransactionOption.Create, async () =>
        {
            foreach (var account in accounts.Order(StringComparer.Ordinal))
            {
                sum += await grains.GetGrain<IAccountGrain>(account).GetAsync();
            }
        });
        return sum;
    });

    private async Task AppendAsync(string bank)
    {
        // Each event rewrites the journal, which must stay small.
        await Task.Delay(CallPause * 3);
        var (journal, entry) = ($"{homes.Shuffle().First()}/{bank}", $"{Random.Shared.NextInt64():x}");
        await RecordAsync("append", journal, entry, async () =>
        {
            await grains.GetGrain<IJournalGrain>(journal).AppendAsync(entry);
            return entry;
        });
    }

    private Task ListAsync(string journal) =>
        RecordAsync("list", journal, "", async () => string.Join(',', await grains.GetGrain<IJournalGrain>(journal).ListAsync()));

    private async Task<T> RecordAsync<T>(string kind, string key, string argument, Func<Task<T>> call)
    {
        var number = Interlocked.Increment(ref lastNumber);
        events.WriteLine($"{number} {Stopwatch.GetTimestamp()} {kind} {key} {argument}");
        var result = await call();
        events.WriteLine($"{number} {Stopwatch.GetTimestamp()} {result}");
        return result;
    }

    private async Task RepeatAsync(Func<Task> step, int caller)
    {
        while (!isResting)
        {
            successes[caller] += await TryAsync(step) ? 1 : 0;
            await Task.Delay(CallPause);
        }
    }

    private async Task InsistAsync(Func<Task> step)
    {
        for (var attempt = 1; !await TryAsync(step); attempt++)
        {
            await Task.Delay(attempt < MaxFinalAttempts ? CallPause * 10 : throw new TimeoutException("a last read fails again and again"));
        }
    }

    private async Task<bool> TryAsync(Func<Task> step)
    {
        try
        {
            await step();
            return true;
        }
        catch (Exception exception)
        {
            LogFailed(logger, exception.GetType().Name, exception.GetBaseException().Message);
            return false;
        }
    }

    [LoggerMessage(7950, LogLevel.Warning, "A call has failed with {Type}: {Reason}")]
    private static partial void LogFailed(ILogger logger, string type, string reason);
}
