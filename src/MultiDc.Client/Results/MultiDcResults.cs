using System.Text;

namespace MultiDc.Client;

/// <summary>Turns results into exceptions. Their messages name the keyspace, the key, the cause, and the command that mends it.</summary>
public static class MultiDcResults
{
    /// <summary>Returns the result if the write was applied.</summary>
    /// <param name="result">The result.</param>
    /// <param name="keyspace">The keyspace, for the message.</param>
    /// <param name="key">The key or prefix, for the message. Null: name none.</param>
    /// <exception cref="MultiDcRejectedException">The write did not happen and never will.</exception>
    /// <exception cref="MultiDcOutcomeUnknownException">The write may have happened.</exception>
    public static Applied EnsureApplied(this WriteResult result, string keyspace, string? key = null) => result switch
    {
        Applied applied => applied,
        Rejected rejected => throw rejected.ToException(keyspace, key),
        Unknown unknown => throw unknown.ToException(keyspace, key),
        _ => throw new ArgumentException("the result is neither applied, rejected nor unknown", nameof(result)),
    };

    /// <summary>Returns the result if the read was served.</summary>
    /// <param name="result">The result.</param>
    /// <param name="keyspace">The keyspace, for the message.</param>
    /// <param name="key">The key, for the message. Null: name none.</param>
    /// <exception cref="MultiDcRejectedException">The read was not served.</exception>
    public static ReadServed EnsureServed(this ReadResult result, string keyspace, string? key = null) => result switch
    {
        ReadServed served => served,
        ReadRejected rejected => throw rejected.ToException(keyspace, key),
        _ => throw new ArgumentException("the result is neither served nor rejected", nameof(result)),
    };

    /// <summary>The exception for a write that was rejected.</summary>
    public static MultiDcRejectedException ToException(this Rejected rejected, string keyspace, string? key = null)
    {
        ArgumentNullException.ThrowIfNull(rejected);
        return Of("write", rejected.Reason, rejected.Detail, keyspace, key, rejected.RetryAfter);
    }

    /// <summary>The exception for a read that was rejected.</summary>
    public static MultiDcRejectedException ToException(this ReadRejected rejected, string keyspace, string? key = null)
    {
        ArgumentNullException.ThrowIfNull(rejected);
        return Of("read", rejected.Reason, rejected.Detail, keyspace, key, rejected.RetryAfter);
    }

    /// <summary>The exception for a scan or a watch that has ended.</summary>
    public static MultiDcRejectedException ToException(this MultiDcUnavailableException exception, string keyspace, string? key = null)
    {
        ArgumentNullException.ThrowIfNull(exception);
        return Of("read", exception.Reason, exception.Message, keyspace, key, null);
    }

    /// <summary>The exception for a write whose outcome is unknown.</summary>
    public static MultiDcOutcomeUnknownException ToException(this Unknown unknown, string keyspace, string? key = null)
    {
        ArgumentNullException.ThrowIfNull(unknown);
        return new(
            $"MultiDc cannot tell whether it wrote {Place(keyspace, key)}: {unknown.Detail.TrimEnd('.')}. The write may have happened, or "
            + "may still happen, even after later writes. The next put of the key settles the outcome only if the write was conditional on "
            + "the key's revision, as UpdateAsync and TryPutAsync are.");
    }

    private static MultiDcRejectedException Of(
        string verb, RejectionReason reason, string detail, string keyspace, string? key, TimeSpan? retryAfter)
    {
        // A full stop behind a command would be copied with it.
        var remedy = RemedyOf(verb, reason, detail, Names.IsKeyspace(keyspace) ? keyspace : "NAME");
        var cause = remedy is null ? detail : $"{detail.TrimEnd('.')}. {remedy}";
        return new(reason, $"MultiDc did not {verb} {Place(keyspace, key)} ({reason}): {cause}") { RetryAfter = retryAfter };
    }

    private static string Place(string keyspace, string? key) =>
        $"{(key is null ? "" : $"{ResultText.Of(Encoding.UTF8.GetBytes(key))} ")}in keyspace '{keyspace}'";

    // Null if the detail says it already. Only the detail tells the limits apart: they have one reason.
    private static string? RemedyOf(string verb, RejectionReason reason, string detail, string keyspace) => reason switch
    {
        RejectionReason.UnknownKeyspace when detail.EndsWith("was dropped", StringComparison.Ordinal) =>
            $"If that was a mistake, bring its keys back: multidc keyspace restore {keyspace}",
        RejectionReason.UnknownKeyspace => $"Correct the name, or create the keyspace: multidc keyspace create {keyspace}",
        RejectionReason.AccessDenied when !detail.Contains("multidc access grant") =>
            $"An administrator can allow it: multidc access grant USER {verb} {keyspace} --prefix PREFIX",
        RejectionReason.LoginRequired =>
            "Name the user's certificate in the setting MultiDc:Tls:CertificateFile. To create one: multidc certs client USER",
        RejectionReason.InvalidArgument when detail.Contains("allows at most") =>
            $"Store less, or raise the limit: multidc keyspace alter {keyspace} --max-value BYTES",
        RejectionReason.InvalidArgument when detail.StartsWith("the value has") =>
            "No setting raises this limit. Compress the value, or split it over several keys.",
        RejectionReason.InvalidArgument when detail.StartsWith("the key has") =>
            "No setting raises this limit. Shorten the key, for example by a hash of its longest part.",
        RejectionReason.Unavailable => "To see which datacenters and shards answer: multidc status",
        _ => null,
    };
}
