using System.Collections.Concurrent;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;

namespace MultiDc.Server.Diagnostics;

/// <summary>Finds the datacenters that have another <c>SiloKey</c>. They answer pings, but refuse everything else.</summary>
internal sealed partial class SiloKeyCheck(IDatacenterLinks links, SiloAuthenticator gate, TimeProvider time, ILogger<SiloKeyCheck> logger)
    : IBackgroundJob
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<DatacenterId, Answer> answers = new();

    // Each connection has its own description, so a restarted silo is asked again.
    private sealed record Answer(SystemDescription Connection, bool HasSameKey);

    public DatacenterId[] WithOtherKey => [.. links.Datacenters.Where(one => answers.GetValueOrDefault(one) is { HasSameKey: false })];

    /// <summary>True if a majority of the datacenters refuses this silo.</summary>
    public bool IsLockedOut => WithOtherKey.Length > links.Datacenters.Count / 2;

    public TimeSpan? NextPause(Periods periods) => periods.LocalCheck;

    public Task RunAsync(CancellationToken stoppingToken) =>
        Task.WhenAll(links.Datacenters.Where(one => one != links.Local).Select(AskAsync)).WaitAsync(stoppingToken);

    [LoggerMessage(1813, LogLevel.Debug, "Cannot compare the SiloKey with that of another datacenter")]
    public partial void LogFailure(Exception exception);

    private async Task AskAsync(DatacenterId datacenter)
    {
        if (!links.TryGetLink(datacenter, out var link) || link is not { IsUp: true, System: { } connection })
        {
            answers.TryRemove(datacenter, out _);
            return;
        }

        var before = answers.GetValueOrDefault(datacenter);
        if ((before is { HasSameKey: true } && ReferenceEquals(before.Connection, connection))
            || !link.TryGetGrain<IHomeRegisterGrain>(datacenter.Value, out var there))
        {
            return;
        }

        var challenge = Guid.NewGuid();
        var hasSameKey = gate.IsProof(await there.ProveAsync(challenge).WaitAsync(CallTimeout, time), datacenter, challenge);
        answers[datacenter] = new(connection, hasSameKey);
        if (!hasSameKey && before is not { HasSameKey: false })
        {
            LogOtherKey(logger, datacenter);
        }
    }

    [LoggerMessage(
        1814, LogLevel.Error, "Datacenter {Datacenter} has a different MultiDc:SiloKey than this silo, so they cannot replicate")]
    private static partial void LogOtherKey(ILogger logger, DatacenterId datacenter);
}
