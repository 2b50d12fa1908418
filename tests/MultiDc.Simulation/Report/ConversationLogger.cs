using Microsoft.Extensions.Logging;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Ring;

namespace MultiDc.Simulation;

/// <summary>What the replicas log goes into the conversation.</summary>
internal sealed class ConversationLogger(Conversation conversation)
    : ILogger<ReplicaPump>, ILogger<ReplicaFounder>, ILogger<HomeClaims>, ILogger<Introductions>, ILogger<RollbackDetector>, ILogger<SiloAuthenticator>
{
    private const int RebuildAbandoned = 1011;

    /// <summary>The longest pause that a leader has announced before it retries the rebuild of a follower.</summary>
    public TimeSpan LongestRebuildPause { get; private set; }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => conversation.IsHeard || logLevel == LogLevel.Warning;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (eventId.Id == RebuildAbandoned && state is IEnumerable<KeyValuePair<string, object?>> values
            && values.Single(static value => value.Key == "Pause").Value is TimeSpan pause && pause > LongestRebuildPause)
        {
            LongestRebuildPause = pause;
        }

        if (conversation.IsHeard)
        {
            conversation.Tell($"LOG {formatter(state, exception)} {exception}");
        }
    }
}
