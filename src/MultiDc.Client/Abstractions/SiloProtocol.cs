namespace MultiDc;

/// <summary>Decides which releases may run together: only this one, the previous one and the next one.</summary>
internal static class SiloProtocol
{
    /// <summary>The protocol of this release. Each release raises it and <see cref="Minimum"/> by one.</summary>
    public const int Current = 7;

    /// <summary>The protocol of the previous release.</summary>
    public const int Minimum = 6;

    /// <summary>The release that has the protocol <see cref="Minimum"/>.</summary>
    public const string MinimumRelease = "0.6.0";

    private const string TooOld =
        $"is older than {MinimumRelease}. Upgrade to {MinimumRelease} first, or stop all silos and upgrade them together";

    private const string TooNew =
        "is more than one release ahead of this program. Upgrade one release at a time, or stop all programs and upgrade them together";

    /// <summary>
    /// Returns why this program must not work with a running silo, or null if it may. Never ask this about a member of the ring: the ring
    /// keeps the protocols of stopped silos until they start again or are removed.
    /// </summary>
    /// <param name="silo">The words that name the silo in the message.</param>
    /// <param name="protocol">Its protocol. Zero if it reports none.</param>
    /// <param name="minimum">The lowest protocol that it accepts. Zero if it reports none.</param>
    public static string? FindRefusal(string silo, int protocol, int minimum)
    {
        if (protocol < Minimum)
        {
            return $"{silo} {TooOld}";
        }

        return minimum > Current ? $"{silo} {TooNew}" : null;
    }

    /// <summary>True if a message contains a result of <see cref="FindRefusal"/>.</summary>
    public static bool IsRefusal(string message) =>
        message.Contains(TooOld, StringComparison.Ordinal) || message.Contains(TooNew, StringComparison.Ordinal);
}
