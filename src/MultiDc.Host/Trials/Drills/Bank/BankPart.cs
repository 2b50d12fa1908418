using System.Collections.Concurrent;
using System.Globalization;
using MultiDc.Client;
using MultiDc.Linearizability;
using MultiDc.Raft;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills.Bank;

/// <summary>The number of a process, its journal file, and whether all transfers are between two accounts.</summary>
internal sealed record BankSettings(int Number, string Journal, bool IsHot);

/// <summary>Starts the tellers with these numbers, two clients of lists, and an auditor.</summary>
internal sealed record StartBankOrder(ulong Seed, int[] Tellers) : Order;

/// <summary>Writes and reads every key, and returns those for which that failed.</summary>
internal sealed record FindHeldKeysOrder : Order<string[]>;

/// <summary>Sums the accounts in the bank's keyspace or a copy. The result is null if the read was not served.</summary>
internal sealed record SumOrder(string Keyspace) : Order<long?>;

/// <summary>The clients of one process of the bank.</summary>
internal sealed class BankPart(DrillSurroundings surroundings, BankSettings settings) : IDrillPart
{
    public const string Name = "bank";

    // Every read has its whole list. So the clients move on to new lists from time to time.
    private const long ListLifeNanoseconds = 5_000_000_000;
    private const int ListsAtOnce = 8;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly IMultiDcClient client = surroundings.Client;
    private readonly string keyspace = surroundings.Prefix;
    private readonly BankJournal journal = new(settings.Journal);
    private readonly string[] accounts = BankOptions.AccountsOf(settings.IsHot);

    // Numbers the notes and the appends. No two processes use the same numbers.
    private long lastNumber = settings.Number * 1_000_000_000L;
    private volatile bool isResting;
    private Task work = Task.CompletedTask;

    private BankAccounts Bank => field ??= new(client, keyspace, accounts);

    private long Now => TimeProvider.System.NanosecondsSince(surroundings.StartedAt);

    public async Task<Answer?> ObeyAsync(Order order, CancellationToken stop)
    {
        switch (order)
        {
            case OpenAccountsOrder open:
                await Bank.OpenAsync(open.Shards, stop);
                return Answer.Done;
            case StartBankOrder(var seed, var tellers):
                var first = 100 * (1 + settings.Number);
                work = Task.WhenAll([
                    .. tellers.Select(teller => RepeatAsync(teller, seed, TransferAsync, isHurried: settings.IsHot)),
                    RepeatAsync(first, seed, UseListsAsync), RepeatAsync(first + 1, seed, UseListsAsync),
                    RepeatAsync(first + 2, seed, AuditAsync)]);
                return Answer.Done;
            case RestOrder:
                isResting = true;
                await work;
                return Answer.Done;
            case FindHeldKeysOrder find:
                return find.Answer([.. await FindHeldAsync(stop)]);
            case SumOrder sum:
                return sum.Answer(await Bank.SumAsync(sum.Keyspace, Patience));
            default:
                return null;
        }
    }

    public ValueTask DisposeAsync()
    {
        isResting = true;
        journal.Dispose();
        return ValueTask.CompletedTask;
    }

    private static long ToNumber(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static long[] ToList(string? text) => [.. (text ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(ToNumber)];

    private static string ListOf(long age, int number) => $"list/{age}/{number}";

    private static OperationResult ResultOf(WriteResult result) =>
        result switch { Applied => OperationResult.Ok, Rejected => OperationResult.Fail, _ => OperationResult.Unknown };

    private long Next() => Interlocked.Increment(ref lastNumber);

    private bool End(BankNote note, OperationResult result) =>
        journal.Add(note with { End = Now, Result = result }).Result == OperationResult.Ok;

    private Task RepeatAsync(
        int number, ulong seed, Func<int, IRandomSource, Task<bool>> once, bool isHurried = false) => Task.Run(async () =>
    {
        try
        {
            for (var random = new SeededRandomSource((seed * 1_000_003) + (ulong)number); !isResting;)
            {
                // Clients without a pause would take all processors, and every command of the drill would need a minute.
                if (!await once(number, random) || !isHurried)
                {
                    await Task.Delay(Pause);
                }
            }
        }
        catch (Exception exception) when (!isResting)
        {
            // This process may be killed before anybody awaits its work.
            journal.Add(new(Next(), BankWork.Audit, number, Now) { End = Now, Failure = exception.Message });
        }
    });

    private async Task<bool> TransferAsync(int number, IRandomSource random)
    {
        var transfer = Bank.ChooseTransfer(random);
        var note = journal.Add(new(Next(), BankWork.Transfer, number, Now));
        var result = await client.TransactAsync(keyspace, transfer, Timeout);
        return End(note with { Reason = (result as Rejected)?.Reason }, ResultOf(result));
    }

    private async Task<bool> AuditAsync(int number, IRandomSource random)
    {
        await Task.Delay(Pause * random.Next(1, 4));
        var note = new BankNote(Next(), BankWork.Audit, number, Now);
        var (sum, reason) = await Bank.AuditAsync(keyspace, Timeout);
        return End(note with { Sum = sum, Reason = reason }, sum is null ? OperationResult.Fail : OperationResult.Ok);
    }

    private Task<bool> UseListsAsync(int number, IRandomSource random)
    {
        var age = Now / ListLifeNanoseconds;
        (string Key, bool Appends)[] plan =
            [.. Enumerable.Range(0, random.Next(1, 5)).Select(_ => (ListOf(age, random.Next(0, ListsAtOnce)), random.Next(0, 2) == 0))];
        return plan is [var (key, appends)]
            ? appends ? AppendAsync(number, key, Timeout) : GetAsync(number, key, Timeout)
            : TransactAsync(number, plan);
    }

    // Each attempt appends numbers of its own. So the checker also sees if an attempt that had a conflict leaves a trace.
    private async Task<bool> TransactAsync(int number, (string Key, bool Appends)[] plan)
    {
        var start = Now;
        BankNote? open = null;
        var result = await client.TransactAsync(keyspace, AttemptAsync, Timeout);
        return open is not null && End(open, ResultOf(result));

        async Task AttemptAsync(MultiDcTransaction transaction)
        {
            if (open is not null)
            {
                End(open, OperationResult.Fail);
                open = null;
            }

            var steps = new List<BankStep>();
            foreach (var (key, appends) in plan)
            {
                var text = await transaction.GetStringAsync(key);
                steps.Add(new(key, Read: ToList(text)));
                if (appends)
                {
                    steps.Add(new(key, Next()));
                    transaction.Put(key, $"{text} {steps[^1].Appended}");
                }
            }

            open = journal.Add(new(Next(), BankWork.Lists, number, start) { Steps = steps });
        }
    }

    private async Task<bool> AppendAsync(int number, string key, TimeSpan timeout)
    {
        var id = Next();
        var note = journal.Add(new(id, BankWork.Plain, number, Now) { Steps = [new(key, id)] });
        return End(note, ResultOf(await client.AppendAsync(keyspace, key, $" {id}", timeout: timeout)));
    }

    private async Task<bool> GetAsync(int number, string key, TimeSpan timeout)
    {
        var note = new BankNote(Next(), BankWork.Plain, number, Now);
        return await client.GetAsync(keyspace, key, timeout) is ReadServed served
            && End(note with { Steps = [new(key, Read: ToList(served.Entry?.ValueText()))] }, OperationResult.Ok);
    }

    // Writes and then reads every key. These reads also end the history, so that the checker knows the order of all appends.
    private async Task<IEnumerable<string>> FindHeldAsync(CancellationToken stop)
    {
        var lists = Enumerable.Range(0, (int)((Now / ListLifeNanoseconds) + 1) * ListsAtOnce)
            .Select(static at => ListOf(at / ListsAtOnce, at % ListsAtOnce));
        var held = new ConcurrentBag<string>();
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = 32, CancellationToken = stop };
        await Parallel.ForEachAsync(accounts.Concat(lists), parallel, async (key, given) =>
        {
            var isFree = accounts.Contains(key)
                ? await client.AddAsync(keyspace, key, 0, null, Patience, given) is Applied
                    && await client.GetAsync(keyspace, key, Patience, given) is ReadServed
                : await AppendAsync(0, key, Patience) && await GetAsync(0, key, Patience);
            if (!isFree)
            {
                held.Add(key);
            }
        });
        return held.Order(StringComparer.Ordinal);
    }
}
