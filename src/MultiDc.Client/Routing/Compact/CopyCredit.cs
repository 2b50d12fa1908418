namespace MultiDc.Routing.Compact;

/// <summary>
/// Limits the length of copies, so that records expand at most 64 times. Otherwise, a peer could flood a gateway with little bandwidth.
/// Each copy and each literal byte earns credit, and a copy spends its length. Both sides count in the same way. Pure.
/// </summary>
internal sealed class CopyCredit
{
    public const int MaxExpansion = 64;

    private const int MaxSaved = 16 * 1024;

    private int saved;

    /// <summary>The greatest length of the next copy.</summary>
    public int MaxCopy => saved + MaxExpansion;

    public void CountLiteral(int length) => saved = Math.Min(MaxSaved, saved + (length * MaxExpansion));

    public void CountCopy(int length) => saved = Math.Min(MaxSaved, MaxCopy - length);
}
