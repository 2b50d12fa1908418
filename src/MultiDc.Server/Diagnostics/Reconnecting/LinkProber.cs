using System.Diagnostics.Metrics;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;

namespace MultiDc.Server.Diagnostics.Reconnecting;

/// <summary>
/// Finds the links that would not survive a restart. An open connection outlives changes to certificates, DNS names and firewall rules, so
/// this job regularly tests each link with a new one. <see cref="ProbeRecord"/> decides what the results mean.
/// </summary>
internal sealed partial class LinkProber : IBackgroundJob
{
    // Suspect links are tested in every round, and the others only in one of this many.
    private const int RoundsPerPeriod = 3;

    private static readonly TimeSpan PromptAnswer = TimeSpan.FromSeconds(1);

    private readonly ProbeTargets targets;
    private readonly ConnectionSecurity security;
    private readonly LinkProblems problems;
    private readonly TimeProvider time;
    private readonly ILogger logger;
    private Dictionary<object, ProbeRecord> records = [];
    private long round;

    public LinkProber(
        ProbeTargets targets, ConnectionSecurity security, LinkProblems problems, LinkMetrics metrics, TimeProvider time,
        ILogger<LinkProber> logger)
    {
        this.targets = targets;
        this.security = security;
        this.problems = problems;
        this.time = time;
        this.logger = logger;
        var meter = metrics.Meter;
        meter.CreateObservableGauge(
            "multidc.link.at_risk", CountProblems, "{link}",
            "Links that work now but could not be opened again. By cause: certificate, key, dns, network, address or conflict.");
    }

    public TimeSpan? NextPause(Periods periods) => periods.LinkProbe / RoundsPerPeriod;

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        var testsAll = ++round % RoundsPerPeriod == 0;
        var tested = await Task.WhenAll(targets.Find().Select(async target =>
        {
            var record = records.GetValueOrDefault(target.Connection, ProbeRecord.Clean);
            if (testsAll || record.IsSuspect)
            {
                record = await TestAsync(target, record, stoppingToken);
            }

            return (Target: target, Record: record);
        }));
        records = tested.ToDictionary(static one => one.Target.Connection, static one => one.Record);
        problems.Publish([.. FindUnusableFiles(), .. tested.SelectMany(static one => Describe(one.Target, one.Record))]);
    }

    [LoggerMessage(1830, LogLevel.Warning, "Cannot test the links to other silos")]
    public partial void LogFailure(Exception exception);

    private static LinkProblem[] Describe(ProbeTarget target, ProbeRecord record) =>
        record.Problem is { } failure ? [new(failure.Fault, $"could not reconnect to {target.Name}: {failure.Cause}")] : [];

    // Event 3021 has already logged this.
    private LinkProblem[] FindUnusableFiles() =>
        security.Files?.Problem is { } problem ? [new(LinkFault.Certificate, $"could not start again: {problem}")] : [];

    private async Task<ProbeRecord> TestAsync(ProbeTarget target, ProbeRecord before, CancellationToken stoppingToken)
    {
        ProbeFailure? failure;
        try
        {
            failure = await target.TestAsync(stoppingToken);
        }
        catch (Exception exception) when (!stoppingToken.IsCancellationRequested)
        {
            LogNoAnswer(logger, target.Name, exception.Message);
            return before;
        }

        if (failure is null)
        {
            return Report(target, before, before.AfterSuccess());
        }

        LogProbeFailed(logger, target.Name, failure.Cause);
        return Report(target, before, before.AfterFailure(failure, await PingAsync(target, stoppingToken)));
    }

    private async Task<OpenAnswer> PingAsync(ProbeTarget target, CancellationToken stoppingToken)
    {
        var startedAt = time.GetTimestamp();
        try
        {
            if (!await target.PingAsync().WaitAsync(ProbeDialer.Patience, time, stoppingToken))
            {
                return OpenAnswer.None;
            }
        }
        catch (Exception exception) when (!stoppingToken.IsCancellationRequested)
        {
            LogNoAnswer(logger, target.Name, exception.Message);
            return OpenAnswer.None;
        }

        return time.GetElapsedTime(startedAt) <= PromptAnswer ? OpenAnswer.Prompt : OpenAnswer.Late;
    }

    private ProbeRecord Report(ProbeTarget target, ProbeRecord before, ProbeRecord now)
    {
        if (now.Problem is { } problem && problem.Fault != before.Problem?.Fault)
        {
            LogAtRisk(logger, target.Name, problem.Cause, LinkProblem.Guide);
        }
        else if (now.Problem is null && before.Problem is not null)
        {
            LogRepaired(logger, target.Name);
        }

        return now;
    }

    private IEnumerable<Measurement<int>> CountProblems()
    {
        var current = problems.Current ?? [];
        return Enum.GetValues<LinkFault>().Select(fault => new Measurement<int>(
            current.Count(one => one.Fault == fault), new KeyValuePair<string, object?>("cause", fault.ToString().ToLowerInvariant())));
    }

    [LoggerMessage(
        1831, LogLevel.Warning,
        "This silo could not reconnect to {Target}: {Cause}. The open connection still works, but a restart at either end would break the "
        + "link. Fix the cause before you restart any silo: see {Guide}")]
    private static partial void LogAtRisk(ILogger logger, string target, string cause, string guide);

    // A warning like the message that it ends, so that both are logged at the same level.
    [LoggerMessage(1832, LogLevel.Warning, "New connections to {Target} work again")]
    private static partial void LogRepaired(ILogger logger, string target);

    [LoggerMessage(1833, LogLevel.Debug, "A new connection to {Target} has failed: {Cause}")]
    private static partial void LogProbeFailed(ILogger logger, string target, string cause);

    [LoggerMessage(1834, LogLevel.Debug, "The open connection to {Target} did not answer during its test: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, string target, string reason);
}
