namespace MultiDc.Grains;

/// <summary>
/// Answers immediately, on the silo that a call reaches first. Shows whether a gateway can be reached, and how long that takes.
/// </summary>
[Alias("MultiDc.IPingGrain")]
internal interface IPingGrain : IGrainWithStringKey
{
    /// <summary>Returns immediately. Callers look only at whether it returns.</summary>
    [Alias("Ping")]
    Task PingAsync();
}
