using System.Collections.Concurrent;
using Microsoft.AspNetCore.SignalR.Protocol;
using MultiDc.SignalR.Core;

namespace MultiDc.SignalR.Hubs;

/// <summary>The results that the clients of this server owe.</summary>
internal sealed class ClientResults
{
    private readonly ConcurrentDictionary<string, Invocation> open = new();

    /// <summary>Writes the invocation before it returns. The result is null if the connection ends first.</summary>
    public async Task<CompletionMessage?> InvokeAsync(
        LocalConnection connection, string id, Type resultType, Payload[] payloads, CancellationToken cancellationToken)
    {
        var aborted = connection.Context.ConnectionAborted;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(aborted, cancellationToken);
        try
        {
            if (!connection.BeginInvocation())
            {
                return CompletionMessage.WithError(id, $"The client owes {Limits.MaxInvocationsOfConnection} results already.");
            }

            var invocation = open[id] = new(connection.Id, resultType, new(TaskCreationOptions.RunContinuationsAsynchronously));
            connection.Write(Outgoing.Of(payloads));
            return await invocation.Result.Task.WaitAsync(either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (aborted.IsCancellationRequested)
        {
            return null;
        }
        finally
        {
            open.TryRemove(id, out _);
            connection.EndInvocation();
        }
    }

    public Type? FindResultType(string id) => open.GetValueOrDefault(id)?.ResultType;

    public void Complete(string connectionId, CompletionMessage result)
    {
        if (!open.TryGetValue(result.InvocationId!, out var invocation))
        {
            return;
        }

        if (invocation.Connection != connectionId)
        {
            throw new InvalidOperationException($"Connection '{connectionId}' has answered an invocation of another connection.");
        }

        invocation.Result.TrySetResult(result);
    }

    private sealed record Invocation(string Connection, Type ResultType, TaskCompletionSource<CompletionMessage> Result);
}
