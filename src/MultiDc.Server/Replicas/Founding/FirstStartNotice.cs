namespace MultiDc.Server.Replicas.Founding;

/// <summary>
/// Logs once which datacenters a silo waits for before its first start, if that takes long. Without this, the silo seems to do nothing.
/// </summary>
internal sealed partial class FirstStartNotice(TimeProvider time, ILogger<FirstStartNotice> logger)
{
    /// <summary>Datacenters that are started together need about as long as this.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly Lock access = new();
    private readonly Dictionary<DatacenterId, string?> refusals = [];
    private long? waitingSince;
    private bool hasTold;

    /// <summary>Notes why a datacenter has not confirmed this silo.</summary>
    /// <param name="datacenter">The datacenter.</param>
    /// <param name="refusal">What it answered. Null if it did not answer.</param>
    public void Note(DatacenterId datacenter, string? refusal)
    {
        lock (access)
        {
            refusals[datacenter] = refusal;
        }
    }

    /// <param name="datacenters">The datacenters that have not confirmed this silo yet.</param>
    public void StillWaitFor(IEnumerable<DatacenterId> datacenters)
    {
        lock (access)
        {
            waitingSince ??= time.GetTimestamp();
            if (!hasTold && time.GetElapsedTime(waitingSince.Value) >= Patience)
            {
                hasTold = true;
                LogWaiting(logger, string.Join("; ", datacenters.Distinct().Select(Describe)));
            }
        }
    }

    private string Describe(DatacenterId datacenter) =>
        refusals.GetValueOrDefault(datacenter) is { } refusal ? $"{datacenter} (it refuses: {refusal})" : $"{datacenter} (no answer)";

    [LoggerMessage(
        1047, LogLevel.Information,
        "This silo has no data yet. It starts when every datacenter has confirmed it. Still missing: {Datacenters}")]
    private static partial void LogWaiting(ILogger logger, string datacenters);
}
