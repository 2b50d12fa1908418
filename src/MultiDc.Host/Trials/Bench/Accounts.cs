using System.Globalization;
using System.Text;
using MultiDc.CommandLine;
using MultiDc.Raft;

namespace MultiDc.Trials.Bench;

/// <summary>A system with transactions. An account is a key, and its balance is a decimal number as text.</summary>
internal interface ITransferTarget
{
    /// <summary>Reads two accounts and writes both, in one serializable transaction. After a conflict it tries again.</summary>
    ValueTask<OperationOutcome> TransferAsync(int client, string from, string to, int amount, CancellationToken cancellationToken);

    /// <summary>Reads an account, linearizably. Null if it is absent, or the read has failed.</summary>
    ValueTask<long?> GetBalanceAsync(string account, CancellationToken cancellationToken);
}

/// <summary>The accounts of the workload "transfer". No other workload writes their keys.</summary>
internal sealed class Accounts(ITransferTarget target, int count, Action<string> progress)
{
    public static readonly ReadOnlyMemory<byte> OpeningBalance = ToBytes(1000);

    private const int Readers = 64;
    private const int SumAttempts = 3;

    /// <summary>The key, of <see cref="BenchData.KeyBytes"/> bytes.</summary>
    public static string NameOf(int number) => $"{BenchData.Prefix}a{number:D9}";

    public static byte[] ToBytes(long balance) => Encoding.ASCII.GetBytes(balance.ToString(CultureInfo.InvariantCulture));

    public static long ToBalance(ReadOnlySpan<byte> text) => long.Parse(text, CultureInfo.InvariantCulture);

    /// <summary>Transfers a random amount to any other account.</summary>
    public ValueTask<OperationOutcome> TransferAsync(int client, int from, IRandomSource random, CancellationToken stop) =>
        target.TransferAsync(client, NameOf(from), NameOf((from + random.Next(1, count)) % count), random.Next(1, 100), stop);

    /// <exception cref="CommandException">An account could not be read.</exception>
    public async Task<long> SumAsync(CancellationToken stop)
    {
        long sum = 0;
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = Readers, CancellationToken = stop };
        await Parallel.ForAsync(0, count, parallel, async (number, given) => Interlocked.Add(
            ref sum,
            await target.GetBalanceAsync(NameOf(number), given).ConfigureAwait(false)
                ?? throw new CommandException(ExitCode.Unavailable, $"the account '{NameOf(number)}' is absent, or could not be read")))
            .ConfigureAwait(false);
        return sum;
    }

    /// <exception cref="CommandException">The sum is another one.</exception>
    public async Task RequireSumAsync(long before, CancellationToken stop)
    {
        // A transfer with an unknown outcome may still happen while the accounts are read.
        for (var attempt = 1; await SumAsync(stop).ConfigureAwait(false) is var sum && sum != before; attempt++)
        {
            if (attempt == SumAttempts)
            {
                throw new CommandException(ExitCode.Violation, $"the sum of the accounts was {before:n0}, and is {sum:n0} now");
            }
        }

        progress($"the sum of the accounts is still {before:n0}");
    }
}
