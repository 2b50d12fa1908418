using System.Net;
using Microsoft.Extensions.Logging;
using MultiDc.Routing.Certificates;

namespace MultiDc.Routing.Tls;

/// <summary>Who was refused, and the kind of reason.</summary>
/// <param name="Port">The port.</param>
/// <param name="Address">Who called.</param>
/// <param name="Fault">The kind of reason.</param>
/// <param name="Subject">Whose certificate it was. Many can call from one address. Empty if there was none.</param>
internal readonly record struct Refusal(SiloPort Port, IPAddress Address, CertificateFault Fault, string Subject = "")
{
    /// <summary>Stands for the certificate of those who do not use TLS at all.</summary>
    public const string Plain = "plain";

    /// <summary>Tells reasons of the same kind apart, so that a passing one does not hide a lasting one.</summary>
    public string Reason { get; init; } = "";
}

/// <summary>Counts and logs refused connections. Strangers can cause them, so only a limited number is logged.</summary>
/// <param name="metrics">The metrics.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">The log.</param>
internal sealed partial class TlsReport(TlsMetrics metrics, TimeProvider time, ILogger logger)
{
    /// <summary>How many different refusals are logged within <see cref="Again"/>.</summary>
    public const int MaxTold = 100;

    /// <summary>The same refusal is logged again after this time.</summary>
    public static readonly TimeSpan Again = TimeSpan.FromMinutes(10);

    private readonly Lock gate = new();
    private readonly Dictionary<Refusal, long> told = [];
    private long? leftOutSince;

    /// <summary>Reports a refused connection.</summary>
    /// <param name="refusal">Who was refused.</param>
    /// <param name="reason">Why. "It" is the other end.</param>
    public void Refused(Refusal refusal, string reason)
    {
        metrics.Refused(refusal.Port, refusal.Fault);
        if (IsNews(refusal))
        {
            LogRefused(logger, refusal.Address, refusal.Port, reason);
        }
    }

    /// <summary>Reports a connection without TLS.</summary>
    /// <param name="port">The port.</param>
    /// <param name="address">Who should use TLS by now. Null: nobody needs to.</param>
    public void PlainBegins(SiloPort port, IPAddress? address)
    {
        metrics.AddPlain(port, 1);
        if (address is not null && IsNews(new(port, address, CertificateFault.Missing, Refusal.Plain)))
        {
            LogPlain(logger, address, port);
        }
    }

    /// <summary>Reports its end.</summary>
    public void PlainEnds(SiloPort port) => metrics.AddPlain(port, -1);

    private bool IsNews(Refusal refusal)
    {
        var now = time.GetTimestamp();
        lock (gate)
        {
            if (told.TryGetValue(refusal, out var at) && !IsPast(at))
            {
                return false;
            }

            if (told.Count >= MaxTold)
            {
                foreach (var (old, _) in told.Where(one => IsPast(one.Value)).ToArray())
                {
                    told.Remove(old);
                }
            }

            if (told.Count < MaxTold)
            {
                told[refusal] = now;
                return true;
            }

            if (leftOutSince is not { } since || IsPast(since))
            {
                leftOutSince = now;
                LogLeftOut(logger, MaxTold);
            }

            return false;
        }

        bool IsPast(long then) => time.GetElapsedTime(then, now) >= Again;
    }

    [LoggerMessage(
        3023, LogLevel.Warning, "No connection with {Address} on the port {Port}: {Reason}. The same is logged again after 10 minutes")]
    private static partial void LogRefused(ILogger logger, IPAddress address, SiloPort port, string reason);

    [LoggerMessage(
        3024, LogLevel.Warning,
        "More than {Number} different connections were refused within 10 minutes. Further ones are only counted (multidc.tls.refusals)")]
    private static partial void LogLeftOut(ILogger logger, int number);

    [LoggerMessage(
        3025, LogLevel.Information,
        "{Address} still connects without TLS on the port {Port}, and would be refused with the Tls:Mode Require. "
        + "The same is logged again after 10 minutes")]
    private static partial void LogPlain(ILogger logger, IPAddress address, SiloPort port);
}
