using System.Collections.Concurrent;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging;
using MultiDc.SignalR.Core;
using MultiDc.SignalR.Routing;

namespace MultiDc.SignalR.Hubs;

/// <summary>Gives the messages of other processes to the hubs of this one, and answers their requests.</summary>
internal sealed partial class LocalServer(Sender answers, BackplaneMetrics metrics, ILogger logger) : IInboxSink
{
    private readonly ConcurrentDictionary<string, LocalHub> hubs = new();
    private readonly ConcurrentDictionary<string, RemoteRequest> requests = new();

    public BackplaneMetrics Metrics => metrics;

    public ClientResults Results { get; } = new();

    public LocalHub GetHub(string name) => hubs.GetOrAdd(name, static name => new(name));

    public RemoteRequest Open(string id) => requests[id] = new(id, requests);

    public void Deliver(Guid sender, Message message)
    {
        if (message.Kind is MessageKind.Receipt or MessageKind.Result)
        {
            requests.GetValueOrDefault(message.Request!)?.Answer(sender, message);
        }
        else if (hubs.TryGetValue(message.Hub, out var hub))
        {
            Deliver(hub, message);
        }
    }

    public void Lose(Loss loss)
    {
        if (loss.Reason != CloseReason.Gap)
        {
            Abandon(server: null);
        }

        var count = hubs.Values.Sum(hub => hub.Close(loss));
        if (count > 0 && loss.Reason != CloseReason.Stopping)
        {
            LogClosed(logger, count, loss.Reason);
        }
    }

    public void StopWaitingFor(Guid sender) => Abandon(sender);

    private static Message ResultOf(Message request, LocalConnection connection, CompletionMessage completion)
    {
        var protocol = connection.Context.Protocol;
        var payload = new Payload(protocol.Name, protocol.GetMessageBytes(completion).ToArray());
        return new(MessageKind.Result, request.Hub, []) { Request = request.Request, Payloads = [payload] };
    }

    private void Deliver(LocalHub hub, Message message)
    {
        switch (message.Kind)
        {
            case MessageKind.Join or MessageKind.Leave when hub.TryChangeGroup(message):
                Confirm(message);
                break;
            case MessageKind.Invoke when hub.Find(message.Names[0]) is { } connection:
                Confirm(message);
                InvokeAsync(message, connection).Ignore();
                break;
            default:
                hub.Deliver(message);
                break;
        }
    }

    private void Abandon(Guid? server)
    {
        foreach (var (_, request) in requests)
        {
            request.Abandon(server);
        }
    }

    // Only the caller knows the result's type, so the result travels as the client has written it.
    private async Task InvokeAsync(Message request, LocalConnection connection)
    {
        var id = request.Request!;
        var completion = await Results.InvokeAsync(connection, id, typeof(RawResult), request.Payloads, CancellationToken.None)
            .ConfigureAwait(false);
        var result = ResultOf(request, connection, completion ?? CompletionMessage.WithError(id, "Connection disconnected."));
        if (result.CountBytes() > Limits.MaxMessageBytes)
        {
            result = ResultOf(request, connection, CompletionMessage.WithError(id, $"The result exceeds {Limits.MaxMessageBytes} bytes."));
        }

        await AnswerAsync(result).ConfigureAwait(false);
    }

    private void Confirm(Message request) => AnswerAsync(new(MessageKind.Receipt, request.Hub, []) { Request = request.Request }).Ignore();

    private async Task AnswerAsync(Message answer)
    {
        try
        {
            await answers.Enqueue(answer).ConfigureAwait(false);
        }
        catch (BackplaneOverloadedException) when (answer.Kind == MessageKind.Result)
        {
            // The caller waits for a result without a timeout. Unfinished sends make room within seconds.
            await Task.Delay(Limits.RetryPause).ConfigureAwait(false);
            AnswerAsync(answer).Ignore();
        }
        catch (Exception exception)
        {
            LogNotAnswered(logger, exception.Message);
        }
    }

    [LoggerMessage(6903, LogLevel.Warning, "This server has closed {Count} SignalR connections, because they may have missed a message "
        + "({Reason}). Their clients can reconnect")]
    private static partial void LogClosed(ILogger logger, int count, CloseReason reason);

    [LoggerMessage(6904, LogLevel.Warning, "Another server's request to a SignalR connection gets no answer: {Reason}")]
    private static partial void LogNotAnswered(ILogger logger, string reason);
}
