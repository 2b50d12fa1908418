namespace MultiDc.Server.Diagnostics;

/// <summary>A <see cref="Degradation"/>, as the console gets it.</summary>
/// <param name="Silo">The silo's name.</param>
/// <param name="State"><c>degraded</c> or <c>recovering</c>.</param>
/// <param name="Cause"><c>disk</c>, <c>process</c> or <c>network</c>.</param>
/// <param name="Text">The verdict in words.</param>
internal sealed record SlowSiloOverview(string Silo, string State, string Cause, string Text)
{
    public static SlowSiloOverview Of(Degradation verdict) =>
        new(verdict.Silo, verdict.State, Degradation.NameOf(verdict.Cause), verdict.Describe());
}
