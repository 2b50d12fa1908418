using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Testing.Cluster;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;

namespace MultiDc.Server.Tests.Access.Gateway;

/// <summary>Sends bytes that no Orleans client would write to the first silo of a test's cluster.</summary>
internal sealed class RawClient : IDisposable
{
    /// <summary>The tags of an object of the expected type, and of its end.</summary>
    public const byte Start = 0x20;
    public const byte End = 0xE0;

    private readonly Socket socket = new(SocketType.Stream, ProtocolType.Tcp);

    public string Key { get; init; } = Guid.NewGuid().ToString("N");

    public static byte[] Number(int value)
    {
        var output = new ArrayBufferWriter<byte>();
        var writer = Writer.Create(output, null!);
        writer.WriteVarUInt32((uint)value);
        writer.Commit();
        return output.WrittenSpan.ToArray();
    }

    public static byte[] Text(string text) => [.. Number(text.Length), .. Encoding.ASCII.GetBytes(text)];

    /// <summary>An object whose type has this name.</summary>
    public static byte[] Named(string type, byte[] fields) => [Start | 0x10, 1, 0, 0, 0, 0, .. Text(type), .. fields, End];

    public static byte[] Nested(int depth) => [.. Enumerable.Repeat(Start, depth), .. Enumerable.Repeat(End, depth)];

    public Task ConnectAsync(MultiDcTestCluster cluster) => socket.ConnectAsync(IPAddress.Loopback, cluster.Silos[0].GatewayPort);

    public async Task GreetAsync(MultiDcTestCluster cluster)
    {
        await ConnectAsync(cluster);
        var type = typeof(IClusterClient).Assembly.GetType("Orleans.Runtime.Messaging.ConnectionPreamble", throwOnError: true)!;
        var greeting = Activator.CreateInstance(type);
        var version = type.GetProperty("NetworkProtocolVersion")!;
        version.SetValue(greeting, Enum.ToObject(version.PropertyType, 1));
        type.GetProperty("NodeIdentity")!.SetValue(greeting, GrainId.Create("sys.client", Key));
        type.GetProperty("ClusterId")!.SetValue(greeting, cluster.OrleansId);
        var bytes = cluster.Silos[0].Services.GetRequiredService<Serializer>().SerializeToArray(greeting);
        await SendAsync([.. BitConverter.GetBytes(bytes.Length), .. bytes]);
    }

    /// <summary>A request to a grain of this type, perhaps with one field in its request context.</summary>
    public byte[] Request(string receiver, byte[] body, byte[]? context = null)
    {
        byte[] head =
        [
            .. BitConverter.GetBytes(context is null ? 0x1_0000 : 0x1_0010), .. new byte[sizeof(long)],
            .. Id("sys.client"), .. Id(Key), .. Id(receiver), .. Id("key"), .. Number(0), .. Number(0),
            .. context is null ? [] : (byte[])[.. Number(1), .. Number(2), (byte)'k', .. context],
        ];
        return [.. BitConverter.GetBytes(head.Length), .. BitConverter.GetBytes(body.Length), .. head, .. body];
    }

    public async Task SendAsync(byte[] bytes) => await socket.SendAsync(bytes);

    /// <summary>Waits for an exception of the gateway's limits, and returns the text around it.</summary>
    public async Task<string> ReadRefusalAsync()
    {
        using var patience = new CancellationTokenSource(MultiDcTestCluster.Patience);
        var (text, buffer) = ("", new byte[64 * 1024]);
        while (!text.Contains("Exception", StringComparison.Ordinal) || !text.Contains(" at ", StringComparison.Ordinal))
        {
            var count = await socket.ReceiveAsync(buffer, patience.Token);
            Assert.True(count > 0, $"the connection has ended after: {text}");
            text += Encoding.ASCII.GetString(buffer, 0, count);
        }

        return text;
    }

    public void Dispose() => socket.Dispose();

    private static byte[] Id(string text) =>
        [.. Number(text.Length), .. BitConverter.GetBytes(IdSpan.Create(text).GetHashCode()), .. Encoding.ASCII.GetBytes(text)];
}
