using Microsoft.Extensions.Logging;

namespace MultiDc.Routing.Links;

/// <summary>
/// Logs when a datacenter goes down, with the cause, and when it is back. Each is one line, however many gateways the datacenter has and
/// however often they are tried. A gateway that cannot be used until somebody corrects something gets a line of its own once, unless the
/// datacenter's line names it.
/// </summary>
/// <param name="datacenter">The datacenter.</param>
/// <param name="gateways">Its gateways, as in the options.</param>
/// <param name="logger">The log.</param>
/// <param name="cpu">Knows whether a timeout may be this process's own fault.</param>
internal sealed partial class LinkReport(DatacenterId datacenter, IReadOnlyList<string> gateways, ILogger logger, CpuPressure? cpu = null)
{
    private readonly Lock access = new();
    private readonly State[] states = new State[gateways.Count];
    private readonly LinkTrouble?[] troubles = new LinkTrouble?[gateways.Count];
    private readonly string?[] mistakesTold = new string?[gateways.Count];
    private State told;
    private bool isStarvationTold;

    private enum State
    {
        Unknown,
        Up,
        Down,
    }

    /// <summary>Why no gateway answers. Null while one does, or if it is not known yet.</summary>
    public string? Trouble => TroubleIf(static _ => true);

    /// <summary>Why no gateway answers, if waiting does not help because somebody must correct something. Otherwise null.</summary>
    public string? Refusal => TroubleIf(static trouble => trouble?.IsMistake == true);

    /// <summary>True if every gateway has failed in a way that a slow process cannot cause, such as a refused connection.</summary>
    public bool IsCertainlyDown => TroubleIf(static trouble => trouble is { MayBeOwnDelay: false }) is not null;

    /// <summary>Reports whether a gateway answers.</summary>
    /// <param name="gateway">Its number in the options.</param>
    /// <param name="trouble">Why it does not answer. Null if it does.</param>
    public void Note(int gateway, LinkTrouble? trouble)
    {
        if (trouble is { } reason)
        {
            Down(gateway, reason);
        }
        else
        {
            Up(gateway);
        }
    }

    private void Up(int gateway)
    {
        lock (access)
        {
            (states[gateway], troubles[gateway], mistakesTold[gateway]) = (State.Up, null, null);
            if (told == State.Down)
            {
                LogBack(logger, datacenter, gateways[gateway]);
            }
            else if (told == State.Unknown)
            {
                LogUp(logger, datacenter, gateways[gateway]);
            }

            told = State.Up;
            isStarvationTold = false;
        }
    }

    private void Down(int gateway, LinkTrouble trouble)
    {
        lock (access)
        {
            (states[gateway], troubles[gateway]) = (State.Down, trouble);
            var areAllDown = Array.TrueForAll(states, static state => state == State.Down);
            if (areAllDown && trouble.IsTimeout && cpu?.DescribeStarvation() is { } starvation)
            {
                ReportStarvation(starvation);
            }
            else if (areAllDown && told != State.Down)
            {
                told = State.Down;
                LogDown(logger, datacenter, Describe());
                for (var i = 0; i < gateways.Count; i++)
                {
                    mistakesTold[i] = troubles[i] is { IsMistake: true, Text: var text } ? text : null;
                }
            }
            else if (trouble.IsMistake && mistakesTold[gateway] != trouble.Text)
            {
                mistakesTold[gateway] = trouble.Text;
                LogMistake(logger, gateways[gateway], datacenter, trouble.Text);
            }
        }
    }

    private void ReportStarvation(string starvation)
    {
        if (!isStarvationTold)
        {
            isStarvationTold = true;
            LogStarved(logger, starvation, datacenter);
        }
    }

    private string? TroubleIf(Predicate<LinkTrouble?> holds)
    {
        lock (access)
        {
            return Array.TrueForAll(states, static state => state == State.Down) && Array.TrueForAll(troubles, holds)
                ? string.Join("; ", troubles.Select(static trouble => trouble?.Text).Distinct())
                : null;
        }
    }

    private string Describe() => string.Join("; ", gateways.Select((gateway, i) => $"{gateway}: {troubles[i]?.Text}"));

    [LoggerMessage(3000, LogLevel.Information, "Datacenter {Datacenter} is up, through gateway {Gateway}")]
    private static partial void LogUp(ILogger logger, DatacenterId datacenter, string gateway);

    // A warning like the line that the datacenter is down, so that both are logged at the same level.
    [LoggerMessage(3007, LogLevel.Warning, "Datacenter {Datacenter} is back, through gateway {Gateway}")]
    private static partial void LogBack(ILogger logger, DatacenterId datacenter, string gateway);

    [LoggerMessage(3004, LogLevel.Warning, "Datacenter {Datacenter} is down: {Reasons}")]
    private static partial void LogDown(ILogger logger, DatacenterId datacenter, string reasons);

    [LoggerMessage(
        3036, LogLevel.Warning,
        "This silo is starved of CPU: {Starvation}. That may be why calls to datacenter {Datacenter} time out. Raise its CPU request or "
        + "limit, or reduce the load on the machine")]
    private static partial void LogStarved(ILogger logger, string starvation, DatacenterId datacenter);

    [LoggerMessage(3006, LogLevel.Error, "Gateway {Gateway} of datacenter {Datacenter} cannot be used: {Reason}")]
    private static partial void LogMistake(ILogger logger, string gateway, DatacenterId datacenter, string reason);
}
