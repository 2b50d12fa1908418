using System.Collections.Concurrent;
using System.Globalization;
using MultiDc.Client;
using MultiDc.Linearizability;
using MultiDc.Raft;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills.Bank;

/// <summary>The clients of one process of the bank. Its arguments: the number of the process, its journal, and "hot" or not.</summary>
internal sealed class BankPart(DrillSurroundings surroundings) : IDrillPart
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
    private readonly BankJournal journal = new(surroundings.Arguments[1]);
    private readonly string[] accounts = BankOptions.AccountsOf(surroundings.Arguments[2] == "hot");

    // Numbers the notes and the appends. No two processes use the same numbers.
    private long lastNumber = ToNumber(surroundings.Arguments[0]) * 1_000_000_000;
    private volatile bool isResting;
    private Task work = Task.CompletedTask;

    private BankAccounts Bank => field ??= new(client, keyspace, accounts);

    private long Now => TimeProvider.System.NanosecondsSince(surroundings.StartedAt);

    public async Task<string?> ObeyAsync(string[] order, CancellationToken stop)
    {
        switch (order)
        {
            case ["work", var seed, .. var tellers]:
                var first = 100 * (int)(1 + ToNumber(surroundings.Arguments[0]));
                var random = ulong.Parse(seed, CultureInfo.InvariantCulture);
                work = Task.WhenAll([
                    .. tellers.Select(teller => RepeatAsync((int)ToNumber(teller), random, TransferAsync, isHurried: accounts.Length == 2)),
                    RepeatAsync(first, random, UseListsAsync), RepeatAsync(first + 1, random, UseListsAsync),
                    RepeatAsync(first + 2, random, AuditAsync)]);
                return "";
            case ["rest"]:
                isResting = true;
                await work;
                return "";
            case ["touch"]:
                return string.Join(' ', await FindHeldAsync(stop));
            case ["sum", var of]:
                return $"{await Bank.SumAsync(of, Patience)}";
            default:
                return await Bank.ObeyAsync(order, stop);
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
