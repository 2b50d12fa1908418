using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using MultiDc.Client;
using MultiDc.Ring;
using MultiDc.Web.Access;

namespace MultiDc.Web.Console.Data;

/// <summary>Sends one visitor the changes of the keys with a prefix, as server-sent events.</summary>
internal sealed class ChangeStream(HttpContext context, WebDoor door, DataReader reader, KeyspaceDescriptor keyspace, byte[] prefix)
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(2);

    // Longer than a watch waits for changes, and than an election.
    private static readonly TimeSpan LongestOutage = TimeSpan.FromSeconds(15);

    private readonly ChangeBuffer buffer = new();
    private readonly TaskCompletionSource begun = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <exception cref="DataProblemException">The watch does not begin. Nothing was sent.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var watching = WatchAsync(stop.Token);
        try
        {
            await Task.WhenAny(begun.Task, watching, Task.Delay(DataReader.Patience, reader.Time, stop.Token));
            cancellationToken.ThrowIfCancellationRequested();
            if (!begun.Task.IsCompleted)
            {
                throw (watching.IsCompleted ? await watching : null)
                    ?? DataProblemException.Of(RejectionReason.Unavailable, "no replica knows that it is up to date");
            }

            context.Response.ContentType = "text/event-stream";
            context.Response.Headers.CacheControl = "no-store";
            context.Response.Headers["X-Accel-Buffering"] = "no";
            context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
            await SendAsync(new([], 0, null), cancellationToken);
            await SendChangesAsync(watching, cancellationToken);
        }
        finally
        {
            await stop.CancelAsync();
            await watching;
        }
    }

    // Returns why it has ended. Null if it was told to.
    private async Task<DataProblemException?> WatchAsync(CancellationToken cancellationToken)
    {
        try
        {
            await foreach (var batch in reader.WatchAsync(keyspace, prefix, LongestOutage, cancellationToken))
            {
                buffer.Add(batch, reader.Time.GetUtcNow());
                begun.TrySetResult();
            }

            return null;
        }
        catch (MultiDcUnavailableException exception)
        {
            return DataProblemException.Of(exception.Reason, exception.Message);
        }
        catch (WatchCompactedException)
        {
            return DataProblemException.Busy("the keys change faster than this stream can follow");
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    private async Task SendChangesAsync(Task<DataProblemException?> watching, CancellationToken cancellationToken)
    {
        var sentAt = reader.Time.GetTimestamp();
        while (true)
        {
            await Task.Delay(Period, reader.Time, cancellationToken);
            var hasEnded = watching.IsCompleted;
            var message = buffer.Take();
            if (!hasEnded && message.Changes.Count == 0 && reader.Time.GetElapsedTime(sentAt) < LongestSilence)
            {
                continue;
            }

            // Replicas check the right too. But only this silo sees the visitor's certificate, which can end or be revoked.
            var refusal = door.FindDataRefusal(context)
                ?? (reader.MayRead(keyspace.Name, prefix) ? null : "the permission to read these keys was revoked");
            message = refusal is not null ? new([], 0, DataProblemException.Denied(refusal).Problem)
                : hasEnded ? message with { End = (await watching)?.Problem }
                : message;
            await SendAsync(message, cancellationToken);
            sentAt = reader.Time.GetTimestamp();
            if (hasEnded || refusal is not null)
            {
                return;
            }
        }
    }

    private async Task SendAsync(ChangeMessage message, CancellationToken cancellationToken)
    {
        var json = JsonSerializer.Serialize(message, DataJson.Default.ChangeMessage);
        await context.Response.WriteAsync($"data: {json}\n\n", cancellationToken);
        await context.Response.Body.FlushAsync(cancellationToken);
    }
}
