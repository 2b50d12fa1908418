using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace MultiDc.AspNetCore.Tests.Support;

/// <summary>What a process has logged.</summary>
internal sealed class LogLines : ILoggerProvider, ILogger
{
    private readonly ConcurrentQueue<(int Id, string Text)> lines = new();

    public string[] Of(int eventId) => [.. lines.Where(line => line.Id == eventId).Select(static line => line.Text)];

    public bool Has(int eventId) => Of(eventId).Length > 0;

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        lines.Enqueue((eventId.Id, $"{formatter(state, exception)} {exception?.Message}"));

    public void Dispose()
    {
    }
}
