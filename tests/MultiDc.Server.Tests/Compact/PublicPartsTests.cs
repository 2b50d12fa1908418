using System.Text;
using CsCheck;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.OrleansInternals;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Routing.Compact;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Tests.OrleansInternals;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace MultiDc.Server.Tests.Compact;

/// <summary>Which bytes of the messages that Orleans really writes are declared as public.</summary>
[Collection(nameof(PlainOrleans))]
[Trait("Tier", "quick")]
[Trait("Orleans", "internals")]
public sealed class PublicPartsTests(PlainOrleans orleans)
{
    // No flags, a number, and empty ids and addresses.
    private static readonly byte[] Head = [.. new byte[12], 1, 1, 1, 1, 1, 1];

    private static readonly Type ParcelCall = typeof(RaftParcel).Assembly.GetTypes().Single(static type =>
        type.IsAssignableTo(typeof(IInvokable)) && type.Name.Contains(nameof(IRaftReceiverGrain), StringComparison.Ordinal)
        && ((IInvokable)Activator.CreateInstance(type)!).GetMethodName() == nameof(IRaftReceiverGrain.ReceiveOneWayAsync));

    [Fact]
    public void In_a_parcel_of_heartbeats_only_the_credential_is_not_public()
    {
        var heartbeat = FrameMessages.Encode([new HeartbeatRequest(new(1), new(3), new(9), new(4), 17)]);
        var credential = SiloAuthenticator.CredentialOf("system", "key");
        var message = MessageOf(Head, CallOf([FrameOf(heartbeat), FrameOf(heartbeat)], credential));

        Assert.Equal(credential.Proof.ToArray(), BytesOf(PartKind.Credential, message));
        Assert.Equal(message.Length - credential.Proof.Length, BytesOf(PartKind.Public, message).Length);
    }

    [Fact]
    public void The_public_bytes_of_a_parcel_do_not_depend_on_entries_or_the_credential_wherever_it_is_cut_off() => Gen.Int.Sample(
        seed =>
        {
            var first = MessageOf(Head, CreateParcelCall(new(seed), secrets: new(1)));
            var second = MessageOf(Head, CreateParcelCall(new(seed), secrets: new(2)));
            var length = new Random(seed).Next(8, first.Length);

            Assert.NotEqual(first, second);
            Assert.Equal(BytesOf(PartKind.Public, first), BytesOf(PartKind.Public, second));
            Assert.Equal(BytesOf(PartKind.Public, first[..length]), BytesOf(PartKind.Public, second[..length]));
        },
        iter: 300);

    [Fact]
    public void The_public_bytes_of_a_parcel_do_not_depend_on_watched_keys()
    {
        Assert.Equal(PublicBytesOf(0x1234_5678_9ABC_DEF0), PublicBytesOf(0xFEDC_BA98_7654_3210));

        byte[] PublicBytesOf(ulong watched)
        {
            var frame = FrameOf(default) with { WatchedLengths = watched, WatchedHashes = watched + 1 };
            return BytesOf(PartKind.Public, MessageOf(Head, CallOf([frame], SiloAuthenticator.CredentialOf("system", "key"))));
        }
    }

    [Fact]
    public void The_fields_of_a_clients_request_are_private_even_if_they_look_like_a_public_message()
    {
        var value = MessageOf(Head, new HealthReport(1, default, []));
        var request = new WriteRequest(default, default, new PutOperation("the key"u8.ToArray(), value), default)
        {
            Ticket = [.. "the ticket"u8],
            SessionProof = "the proof"u8.ToArray(),
        };

        Assert.Equal(value, BytesOf(PartKind.Public, value));
        Assert.EndsWith("MultiDc.WriteRequest", TextOf(BytesOf(PartKind.Public, MessageOf(Head, request))), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(PlainOrleans.ClusterId)]
    [InlineData(PlainOrleans.Alias)]
    public async Task A_gateway_without_records_serves_a_client_that_offers_them_whose_request_context_is_private(string clusterId)
    {
        const string Ticket = "a secret ticket";
        using var client = orleans.BuildClient(
            static builder => ClientConnections.AddOutbound(
                builder, static next => connection => CompactConnection.OpenAsync(connection, next, bodies: null)),
            clusterId);
        await client.StartAsync();
        RequestContext.Set("ticket", Ticket);
        await client.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0).GetHosts();
        await client.StopAsync();

        var head = orleans.Heads.First(static one => TextOf(one).Contains(Ticket, StringComparison.Ordinal));
        var shared = TextOf(BytesOf(PartKind.Public, MessageOf(head, "body")));
        Assert.Contains(nameof(IManagementGrain), shared, StringComparison.Ordinal);
        Assert.DoesNotContain("ticket", shared, StringComparison.Ordinal);
    }

    private static string TextOf(byte[] bytes) => Encoding.Latin1.GetString(bytes);

    private static ReplicaFrame FrameOf(ReadOnlyMemory<byte> messages) => new(new("kv", 1), new("dc1"), default, 1, default, messages);

    private static IInvokable CallOf(ReplicaFrame[] frames, SiloCredential credential)
    {
        var call = (IInvokable)Activator.CreateInstance(ParcelCall)!;
        call.SetArgument(0, new RaftParcel([.. frames]));
        call.SetArgument(1, credential);
        return call;
    }

    private static IInvokable CreateParcelCall(Random shape, Random secrets)
    {
        return CallOf([.. Enumerable.Range(0, shape.Next(1, 5)).Select(_ => FrameOf(CreateMessages()))], new(Secret(32)));

        ReadOnlyMemory<byte> CreateMessages() => shape.Next(4) == 0
            ? FramePieces.Cut(Secret(100), id: 7, offset: 10, count: 50)
            : FrameMessages.Encode([.. Enumerable.Range(0, shape.Next(1, 4)).Select(_ => CreateAppend())]);

        AppendRequest CreateAppend()
        {
            var before = (ulong)shape.NextInt64(1L << shape.Next(60));
            var entries = Enumerable.Range(1, shape.Next(3)).Select(
                number => new LogEntry(new(new(1), new(before + (ulong)number)), EntryKind.Command, Secret(shape.Next(300))));
            return new(new((ulong)shape.NextInt64()), new(3), new(1), new(new(1), new(before)), [.. entries], new(before));
        }

        byte[] Secret(int length)
        {
            var bytes = new byte[length];
            secrets.NextBytes(bytes);
            return bytes;
        }
    }

    private static byte[] BytesOf(PartKind kind, byte[] message)
    {
        var parts = new MessageParts();
        MessageHead.Divide(message, parts, PublicBodies.Divide);
        return
        [
            .. Enumerable.Range(0, parts.Count).Where(i => parts[i].Kind == kind)
                .SelectMany(i => message[(i == 0 ? 0 : parts[i - 1].End)..parts[i].End]),
        ];
    }

    private byte[] MessageOf(byte[] head, object content)
    {
        var body = orleans.Services.GetRequiredService<Serializer>().SerializeToArray(content);
        return [.. BitConverter.GetBytes(head.Length), .. BitConverter.GetBytes(body.Length), .. head, .. body];
    }
}
