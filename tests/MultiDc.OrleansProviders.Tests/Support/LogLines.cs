using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace MultiDc.OrleansProviders.Tests.Support;

/// <summary>Collects what hosts log.</summary>
public sealed class LogLines : ILoggerProvider, ILogger
{
    private readonly ConcurrentQueue<(int Id, LogLevel Level, string Text)> lines = new();

    public IEnumerable<string> Of(int eventId) => lines.Where(line => line.Id == eventId).Select(static line => line.Text);

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        lines.Enqueue((eventId.Id, logLevel, $"{formatter(state, exception)} {exception?.Message}"));

    public void Note(string text) => lines.Enqueue((0, LogLevel.Warning, text));

    public string All() => string.Join('\n', lines.Select(static line => line.Text));

    public string Warnings() =>
        string.Join('\n', lines.Where(static line => line.Level >= LogLevel.Warning).Select(static line => line.Text));

    public void Dispose()
    {
    }
}
