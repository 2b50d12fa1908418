using System.Globalization;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Chains;

/// <summary>
/// Tells a system from a copy of its disks, which has the same name, keyspaces and revisions. The backup writer regularly records a new
/// claim in the ring, and then publishes it in the bucket. A claim in the bucket that the ring has never had must come from a copy. Pure.
/// </summary>
/// <param name="System">The id under which the system stores its chains.</param>
/// <param name="Number">Counts the claims for that id, from 1. It advances only after the previous claim is published.</param>
/// <param name="Token">Random digits, so that two copies never make the same claim.</param>
internal sealed record WriterClaim(string System, long Number, string Token)
{
    private const string RecordFormat = "1 ";
    private const char ReplacementMark = 'r';

    /// <summary>As the ring stores it.</summary>
    public string Record => $"{RecordFormat}{this}";

    public string ObjectName => $"{Bucket.ClaimsName}/{this}";

    public static WriterClaim Unclaimed(string system) => new(system, 0, "");

    /// <summary>False if a system took this id because it had found a copy of itself.</summary>
    public static bool IsFirstId(string system) => !system.StartsWith(ReplacementMark);

    /// <summary>Null if it is not the name of a claim.</summary>
    public static WriterClaim? Parse(string name)
    {
        if (name.Split('-') is [{ Length: > 0 } system, { Length: 12 } digits, { Length: 16 } token]
            && long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return new(system, number, token);
        }

        return null;
    }

    /// <exception cref="BackupException">The record has another format.</exception>
    public static WriterClaim ParseRecord(string record) =>
        (record.StartsWith(RecordFormat, StringComparison.Ordinal) ? Parse(record[RecordFormat.Length..]) : null)
        ?? throw new BackupException(BackupError.Rejected, "the system's backup identity was written by a later version of MultiDc");

    /// <summary>
    /// Returns this claim if the id is still the system's own. Otherwise returns an unclaimed id, which is derived from the claim, so that
    /// commands and the writer agree on it.
    /// </summary>
    /// <param name="published">Must be listed before this claim is read from the ring, or the system's next claim would be a rival.</param>
    public WriterClaim Resolve(IReadOnlyList<WriterClaim> published)
    {
        var own = this;
        while (published.Any(own.IsRivaledBy))
        {
            own = Unclaimed(ReplacementMark + ChainName.HashOf($"{own}")[1..]);
        }

        return own;
    }

    public WriterClaim Next(string token) => new(System, Number + 1, token);

    public override string ToString() => $"{System}-{Number:d12}-{Token}";

    private bool IsRivaledBy(WriterClaim other) => other.System == System && other.Number >= Number && other != this;
}
