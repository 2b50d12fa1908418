using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace MultiDc.Testing.Tools;

/// <summary>Collects what is logged. Add it to a host as a provider, or hand out its loggers.</summary>
public sealed class LogLines : FakeLoggerProvider
{
    public ILogger Logger => new FakeLogger(Collector);

    public IReadOnlyList<FakeLogRecord> Records => Collector.GetSnapshot();

    public ILogger<T> For<T>() => new FakeLogger<T>(Collector);

    /// <summary>Adds a warning of the test itself.</summary>
    public void Note(string text) => Logger.Log(LogLevel.Warning, default, text, null, static (said, _) => said);

    /// <summary>The messages with an event id. An exception's message follows its line's.</summary>
    public string[] Of(int eventId) => [.. Records.Where(line => line.Id.Id == eventId).Select(TextOf)];

    public bool Has(int eventId) => Records.Any(line => line.Id.Id == eventId);

    /// <summary>All messages from a level up, one in each line.</summary>
    public string Text(LogLevel least = LogLevel.Trace) => string.Join('\n', Records.Where(line => line.Level >= least).Select(TextOf));

    public string Warnings() => Text(LogLevel.Warning);

    private static string TextOf(FakeLogRecord line) => line.Exception is null ? line.Message : $"{line.Message} {line.Exception.Message}";
}
