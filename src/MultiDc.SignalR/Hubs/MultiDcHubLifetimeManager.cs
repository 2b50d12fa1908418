using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Options;
using MultiDc.SignalR.Core;

namespace MultiDc.SignalR.Hubs;

/// <summary>
/// Turns SignalR's calls into messages. A message reaches this server's connections at once, and then all other servers. Results and
/// exceptions are those of the Redis backplane.
/// </summary>
internal sealed class MultiDcHubLifetimeManager<THub>(
    Backplane backplane, IHubProtocolResolver resolver, IOptions<HubOptions> allHubs, IOptions<HubOptions<THub>> thisHub)
    : HubLifetimeManager<THub>
    where THub : Hub
{
    private readonly LocalHub hub = backplane.Server.GetHub(typeof(THub).FullName!);

    private readonly IHubProtocol[] protocols =
    [
        .. (thisHub.Value.SupportedProtocols ?? allHubs.Value.SupportedProtocols ?? []).Distinct(StringComparer.OrdinalIgnoreCase)
            .Select(name => resolver.GetProtocol(name, supportedProtocols: null)).OfType<IHubProtocol>(),
    ];

    public override async Task OnConnectedAsync(HubConnectionContext connection)
    {
        var isListening = await backplane.ListenAsync(connection.ConnectionAborted).ConfigureAwait(false);
        var local = new LocalConnection(connection, backplane.Server.Metrics);
        hub.Add(local);
        if (!isListening)
        {
            local.Close(CloseReason.Unreachable);
        }
    }

    public override Task OnDisconnectedAsync(HubConnectionContext connection)
    {
        hub.Remove(connection.ConnectionId);
        return Task.CompletedTask;
    }

    public override Task SendAllAsync(string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(MessageKind.All, [], methodName, args, [], cancellationToken);

    public override Task SendAllExceptAsync(
        string methodName, object?[] args, IReadOnlyList<string> excludedConnectionIds, CancellationToken cancellationToken = default) =>
        SendAsync(MessageKind.All, [], methodName, args, excludedConnectionIds, cancellationToken);

    public override Task SendConnectionAsync(
        string connectionId, string methodName, object?[] args, CancellationToken cancellationToken = default)
    {
        if (hub.Find(Checked(connectionId)) is not { } local)
        {
            return SendAsync(MessageKind.Connections, [connectionId], methodName, args, [], cancellationToken);
        }

        // No size limit applies, because Blazor sends whole pages in this way.
        cancellationToken.ThrowIfCancellationRequested();
        var message = Outgoing.Of(Serialize(new InvocationMessage(methodName, args), [local.Context.Protocol]));
        return local.WriteAndWaitAsync(message).WaitAsync(cancellationToken);
    }

    public override Task SendConnectionsAsync(
        IReadOnlyList<string> connectionIds, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(MessageKind.Connections, Checked(connectionIds), methodName, args, [], cancellationToken);

    public override Task SendGroupAsync(
        string groupName, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(MessageKind.Groups, [Checked(groupName)], methodName, args, [], cancellationToken);

    public override Task SendGroupsAsync(
        IReadOnlyList<string> groupNames, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(MessageKind.Groups, Checked(groupNames), methodName, args, [], cancellationToken);

    public override Task SendGroupExceptAsync(
        string groupName, string methodName, object?[] args, IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken = default) =>
        SendAsync(MessageKind.Groups, [Checked(groupName)], methodName, args, excludedConnectionIds, cancellationToken);

    public override Task SendUserAsync(string userId, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendUsersAsync([userId], methodName, args, cancellationToken);

    public override Task SendUsersAsync(
        IReadOnlyList<string> userIds, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(MessageKind.Users, Checked(userIds), methodName, args, [], cancellationToken);

    public override Task AddToGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken = default) =>
        ChangeGroupAsync(MessageKind.Join, connectionId, groupName, cancellationToken);

    public override Task RemoveFromGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken = default) =>
        ChangeGroupAsync(MessageKind.Leave, connectionId, groupName, cancellationToken);

    public override async Task<T> InvokeConnectionAsync<T>(
        string connectionId, string methodName, object?[] args, CancellationToken cancellationToken)
    {
        var invocation = new InvocationMessage(NewId(), methodName, args);
        try
        {
            var completion = hub.Find(Checked(connectionId)) is { } local
                ? await InvokeHereAsync(local, invocation, typeof(T), cancellationToken).ConfigureAwait(false)
                : await InvokeElsewhereAsync(connectionId, invocation, typeof(T), cancellationToken).ConfigureAwait(false);
            return completion.HasResult ? (T)completion.Result! : throw new HubException(completion.Error);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            throw new HubException("Invocation canceled by the server.");
        }
    }

    public override Task SetConnectionResultAsync(string connectionId, CompletionMessage result)
    {
        backplane.Server.Results.Complete(connectionId, result);
        return Task.CompletedTask;
    }

    public override bool TryGetReturnType(string invocationId, [NotNullWhen(true)] out Type? type)
    {
        type = backplane.Server.Results.FindResultType(invocationId);
        return type is not null;
    }

    private static string NewId() => $"{Guid.NewGuid():N}";

    private static string Checked(string name, [CallerArgumentExpression(nameof(name))] string? parameter = null)
    {
        ArgumentNullException.ThrowIfNull(name, parameter);
        return name.Length <= Limits.MaxNameLength
            ? name
            : throw new ArgumentException($"The name has {name.Length} characters. The limit is {Limits.MaxNameLength}.", parameter);
    }

    private static string[] Checked(IReadOnlyList<string> names, [CallerArgumentExpression(nameof(names))] string? parameter = null)
    {
        ArgumentNullException.ThrowIfNull(names, parameter);
        return [.. names.Where(static name => name is not null).Select(name => Checked(name, parameter))];
    }

    private static Payload[] Serialize(HubMessage message, IHubProtocol[] protocols) =>
        Array.ConvertAll(protocols, protocol => new Payload(protocol.Name, protocol.GetMessageBytes(message).ToArray()));

    private async Task SendAsync(
        MessageKind kind, string[] names, string method, object?[] args, IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var message = new Message(kind, hub.Name, names)
        {
            Payloads = Serialize(new InvocationMessage(method, args), protocols),
            Excluded = Checked(excludedConnectionIds),
        };

        // A message that is refused must reach nobody.
        var sent = backplane.Enqueue(message);
        hub.Deliver(message);
        await sent.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private async Task ChangeGroupAsync(MessageKind kind, string connectionId, string groupName, CancellationToken cancellationToken)
    {
        var change = new Message(kind, hub.Name, [Checked(connectionId)]) { Group = Checked(groupName) };
        if (!hub.TryChangeGroup(change))
        {
            using var request = await RequestAsync(change with { Request = NewId() }, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<CompletionMessage> InvokeHereAsync(
        LocalConnection connection, InvocationMessage invocation, Type resultType, CancellationToken cancellationToken)
    {
        var payloads = Serialize(invocation, [connection.Context.Protocol]);
        return await backplane.Server.Results.InvokeAsync(connection, invocation.InvocationId!, resultType, payloads, cancellationToken)
            .ConfigureAwait(false) ?? throw new IOException($"Connection '{connection.Id}' disconnected.");
    }

    private async Task<CompletionMessage> InvokeElsewhereAsync(
        string connectionId, InvocationMessage invocation, Type resultType, CancellationToken cancellationToken)
    {
        var message = new Message(MessageKind.Invoke, hub.Name, [connectionId])
        {
            Payloads = Serialize(invocation, protocols),
            Request = invocation.InvocationId,
        };
        using var request = await RequestAsync(message, cancellationToken).ConfigureAwait(false);
        var result = await request.Result.WaitAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new IOException($"The server of connection '{connectionId}' is unreachable. The client may have run the method.");
        return ReadResult(result, resultType);
    }

    private CompletionMessage ReadResult(Payload result, Type resultType)
    {
        var protocol = resolver.GetProtocol(result.Protocol, supportedProtocols: null)
            ?? throw new HubException($"The client uses the hub protocol '{result.Protocol}', which this process lacks.");
        var bytes = new ReadOnlySequence<byte>(result.Bytes);
        try
        {
            return protocol.TryParseMessage(ref bytes, new ResultBinder(resultType), out var message) && message is CompletionMessage parsed
                ? parsed
                : throw new InvalidDataException("It is not a completion message.");
        }
        catch (InvalidDataException exception)
        {
            throw new HubException($"The client's result cannot be read as {resultType.Name}.", exception);
        }
    }

    // Nobody knows which connections exist, so only a timeout tells that one does not.
    private async Task<RemoteRequest> RequestAsync(Message message, CancellationToken cancellationToken)
    {
        await backplane.ListenAsync(cancellationToken).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        var request = backplane.Server.Open(message.Request!);
        try
        {
            backplane.Enqueue(message).Ignore();
            await request.Receipt.WaitAsync(Limits.Patience, cancellationToken).ConfigureAwait(false);
            return request;
        }
        catch (Exception exception)
        {
            request.Dispose();
            if (exception is TimeoutException)
            {
                throw new IOException($"Connection '{message.Names[0]}' does not exist, or its server is unreachable.");
            }

            throw;
        }
    }

    private sealed class ResultBinder(Type resultType) : IInvocationBinder
    {
        public Type GetReturnType(string invocationId) => resultType;

        public IReadOnlyList<Type> GetParameterTypes(string methodName) => throw new InvalidDataException("It is an invocation.");

        public Type GetStreamItemType(string streamId) => throw new InvalidDataException("It is an item of a stream.");
    }
}
