using System.Collections.Concurrent;
using System.Net;

namespace MultiDc.Server.Access;

/// <summary>Where the clients are that are connected to this silo's gateway. Orleans does not tell that to grains.</summary>
internal sealed class ClientAddresses
{
    /// <summary>The type of the grain that takes bundles. Only it and grain services can say whose call they pass on.</summary>
    public const string BundleGrainType = "multidc.bundle";

    private const string ClientKey = Routing.Links.OwnContextGrain.ClientKey;

    private static readonly GrainType Bundles = GrainType.Create(BundleGrainType);
    private static readonly AsyncLocal<GrainId?> Calling = new();

    private readonly ConcurrentDictionary<string, Connection> connected = new(StringComparer.Ordinal);

    /// <summary>Who has sent the current call, if <see cref="ClientCallFilter"/> has seen it. No client can set it.</summary>
    public static GrainId? CurrentSource { get => Calling.Value; set => Calling.Value = value; }

    /// <summary>Names the client whose bundle the next calls are parts of. It replaces what the client itself has claimed.</summary>
    public static void PassOn(GrainId? client)
    {
        if (client is { } known)
        {
            RequestContext.Set(ClientKey, known);
        }
        else
        {
            RequestContext.Remove(ClientKey);
        }
    }

    /// <summary>Who has sent a call, or the bundle of which it is a part.</summary>
    public static GrainId? SourceOf(IIncomingGrainCallContext call) =>
        call.SourceId is { } source && (source.Type == Bundles || source.Type.IsGrainService())
        && RequestContext.Get(ClientKey) is GrainId client ? client : call.SourceId;

    /// <summary>The address of the other end of a connection.</summary>
    public static IPAddress? Of(IPAddress? address) => address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address;

    /// <summary>Notes a client's connection, until the result is disposed of.</summary>
    /// <param name="client">The key of the client's id.</param>
    /// <param name="address">Its address.</param>
    public IDisposable Add(string client, IPAddress? address) => connected[client] = new(this, client, address);

    /// <summary>The address of the sender of a call. Null if it is a grain, or a client of another gateway.</summary>
    public IPAddress? Find(GrainId? source) =>
        source is { } sender && connected.TryGetValue(sender.Key.ToString() ?? "", out var connection) ? connection.Address : null;

    private sealed class Connection(ClientAddresses all, string client, IPAddress? address) : IDisposable
    {
        public IPAddress? Address => address;

        public void Dispose() => all.connected.TryRemove(KeyValuePair.Create(client, this));
    }
}
