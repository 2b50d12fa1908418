using System.Diagnostics;

namespace MultiDc.Bank.Streams;

/// <summary>A producer numbers its events of each stream from 1.</summary>
[GenerateSerializer, Immutable]
internal sealed record NumberedEvent(string Producer, int Number);

/// <summary>Writes lines of the form "TIMESTAMP KIND STREAM DETAIL". Each is flushed, so the file is complete after a kill.</summary>
internal sealed class EventFile(TextWriter writer)
{
    public void Write(string kind, string stream, NumberedEvent item) => Write(kind, stream, $"{item.Producer} {item.Number}");

    public void Write(string kind, string stream, string detail) =>
        writer.WriteLine($"{Stopwatch.GetTimestamp()} {kind} {stream} {detail}");

    public Task WriteErrorAsync(string stream, Exception error)
    {
        Write("error", stream, $"{error.GetType().Name}: {error.Message.ReplaceLineEndings(" ")}");
        return Task.CompletedTask;
    }
}
