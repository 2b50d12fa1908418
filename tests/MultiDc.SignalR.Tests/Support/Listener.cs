using System.Collections.Concurrent;
using Microsoft.AspNetCore.SignalR.Client;
using MultiDc.Testing.Cluster;

namespace MultiDc.SignalR.Tests.Support;

/// <summary>A real SignalR client that records the texts that it gets. It does not join its group again when it reconnects.</summary>
internal sealed class Listener
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly ConcurrentQueue<string> texts = new();
    private readonly TaskCompletionSource reconnected = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Listener(string url, bool isBinary)
    {
        var builder = new HubConnectionBuilder().WithUrl(url).WithAutomaticReconnect().WithServerTimeout(Patience);
        Connection = (isBinary ? builder.AddMessagePackProtocol() : builder).Build();
        Connection.On<string>("text", texts.Enqueue);
        Connection.Reconnected += _ =>
        {
            reconnected.TrySetResult();
            return Task.CompletedTask;
        };
    }

    public HubConnection Connection { get; }

    /// <summary>The id of its first connection.</summary>
    public string Id { get; private set; } = "";

    public string[] Texts => [.. texts];

    /// <summary>Ends when the server has closed the connection, and has allowed a new one.</summary>
    public Task Reconnected => reconnected.Task;

    public bool IsUninterrupted => Connection.State == HubConnectionState.Connected && Connection.ConnectionId == Id;

    public async Task StartAsync(string group)
    {
        await Connection.StartAsync();
        Id = Connection.ConnectionId!;
        await Connection.InvokeAsync(nameof(ChatHub.Join), group);
    }

    public Task WaitForAsync(string text) => Poll.UntilAsync(
        $"a connection gets '{text}'", () => Task.FromResult(Texts), seen => seen.Contains(text),
        seen => $"{string.Join(", ", seen.TakeLast(5))}; uninterrupted: {IsUninterrupted}", Patience);
}
