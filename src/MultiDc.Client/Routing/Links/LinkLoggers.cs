using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace MultiDc.Routing.Links;

/// <summary>
/// The log of an embedded Orleans client. Orleans logs every attempt to connect, several times a second while a datacenter is down. The
/// connection itself logs the result once. So the messages of the embedded client are logged at level Debug, under its own categories. The
/// last error is kept for that one line. The application's own Orleans has another logger factory, and is not affected.
/// </summary>
/// <param name="application">The application's.</param>
internal sealed class LinkLoggers(ILoggerFactory application) : ILoggerFactory
{
    private volatile Exception? trouble;

    /// <summary>Returns the last error, and forgets it.</summary>
    public Exception? TakeTrouble() => Interlocked.Exchange(ref trouble, null);

    public ILogger CreateLogger(string categoryName) => new Logger(this, application.CreateLogger(categoryName));

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("providers are the application's");

    /// <summary>Does nothing: the application owns its factory.</summary>
    public void Dispose()
    {
    }

    private sealed class Logger(LinkLoggers owner, ILogger inner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logLevel is LogLevel.Warning or LogLevel.Error || inner.IsEnabled(Quieter(logLevel));

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            // An aborted connection has another cause, which is logged, too.
            if (exception is not (null or ConnectionAbortedException) && logLevel >= LogLevel.Warning)
            {
                owner.trouble = exception;
            }

            inner.Log(Quieter(logLevel), eventId, state, exception, formatter);
        }

        // Do not hide messages about what ends the process.
        private static LogLevel Quieter(LogLevel level) => level switch
        {
            LogLevel.Critical or LogLevel.None => level,
            >= LogLevel.Information => LogLevel.Debug,
            _ => LogLevel.Trace,
        };
    }
}
