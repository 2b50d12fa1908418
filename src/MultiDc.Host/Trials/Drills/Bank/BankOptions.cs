namespace MultiDc.Trials.Drills.Bank;

/// <summary>The options of <c>multidc drill bank</c>.</summary>
/// <param name="Rounds">How often each fault happens.</param>
/// <param name="FaultLength">The length of each fault, and of the time before the first.</param>
/// <param name="IsHot">True if all transfers are between two accounts.</param>
/// <param name="Seed">The seed of all random choices.</param>
/// <param name="HistoryFile">The file for the history. Null: do not write it.</param>
internal sealed record BankOptions(int Rounds, TimeSpan FaultLength, bool IsHot, ulong Seed, string? HistoryFile = null)
{
    public const int Shards = 4;
    public const long OpeningBalance = 1000;

    /// <summary>The number of clients that make transfers, in all datacenters together.</summary>
    public int Tellers => IsHot ? 16 : 6;

    public long Sum => AccountsOf(IsHot).Length * OpeningBalance;

    public static string[] AccountsOf(bool isHot)
    {
        var all = Enumerable.Range(0, 24).Select(static number => $"account/{number:00}");
        return [.. isHot ? all.DistinctBy(static key => Pauses.ShardOf(key, Shards)).Take(2) : all];
    }
}
