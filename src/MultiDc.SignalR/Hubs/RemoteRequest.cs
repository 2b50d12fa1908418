using System.Collections.Concurrent;
using MultiDc.SignalR.Core;

namespace MultiDc.SignalR.Hubs;

/// <summary>Awaits the answers of the server that has a connection. It is in <paramref name="open"/> until it is disposed.</summary>
internal sealed class RemoteRequest(string id, ConcurrentDictionary<string, RemoteRequest> open) : IDisposable
{
    private readonly TaskCompletionSource<Guid> receipt = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<Payload?> result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Ends with the id of the server.</summary>
    public Task<Guid> Receipt => receipt.Task;

    /// <summary>Ends with the client's completion message, or with null if that may be lost.</summary>
    public Task<Payload?> Result => result.Task;

    public void Answer(Guid server, Message answer)
    {
        receipt.TrySetResult(server);
        if (answer.Kind == MessageKind.Result)
        {
            result.TrySetResult(answer.Payloads[0]);
        }
    }

    /// <param name="server">The server whose answers may be lost. Null stands for any.</param>
    public void Abandon(Guid? server)
    {
        if (Receipt.IsCompleted && (server is null || server == Receipt.Result))
        {
            result.TrySetResult(null);
        }
    }

    public void Dispose() => open.TryRemove(id, out _);
}
