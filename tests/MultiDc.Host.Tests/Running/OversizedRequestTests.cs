using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Reflection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Tests.Access;
using Orleans.Configuration;
using Xunit.Abstractions;

namespace MultiDc.Host.Tests.Running;

/// <summary>A silo with a heap of 512 MiB refuses requests of 10 and 100 MB on all its ports, and keeps serving another client.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "system")]
[Trait("Group", "load")]
public sealed class OversizedRequestTests(ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private const string Replica = "default/0@dc1";

    private static readonly int[] Sizes = [10_000_000, 100_000_000];
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly TemporaryFolder folder = new();
    private readonly FreePorts ports = FreePorts.Find();
    private readonly int webPort = Testing.TestPorts.Next();
    private readonly int consulPort = Testing.TestPorts.Next();
    private readonly int dnsPort = Testing.TestPorts.Next();
    private readonly List<(string Group, string Request, TimeSpan Time)> times = [];
    private RunningProcess silo = null!;
    private ServiceProvider services = null!;

    private IMultiDcClient Client => services.GetRequiredService<IMultiDcClient>();

    public async Task InitializeAsync()
    {
        string[] arguments =
        [
            RealCommand.Assembly, "run", .. RunningSilo.Settings(ports, Path.Combine(folder.Path, "data")),
            "--web", $"127.0.0.1:{webPort}", "--consul", $"127.0.0.1:{consulPort}", "--dns", $"127.0.0.1:{dnsPort}",
        ];
        silo = new TestProcess("dotnet", arguments)
        {
            Folder = folder.Path,
            Environment = new Dictionary<string, string?> { ["DOTNET_GCHeapHardLimit"] = "0x20000000" },
        }.Start();
        await silo.WaitForLineAsync("Consul's API is at");
        services = new ServiceCollection().AddLogging().AddMultiDcClient(new ConfigurationBuilder().Build(), options =>
        {
            options.DefaultTimeout = Patience;
            options.Datacenter = "dc1";
            options.Datacenters.Add(new() { Name = "dc1", Gateways = [$"127.0.0.1:{ports.Gateway}"] });
        }).BuildServiceProvider();
        await ServesAsync();
    }

    public async Task DisposeAsync()
    {
        await services.DisposeAsync();
        await silo.DisposeAsync();
    }

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task Every_field_is_refused_from_either_client()
    {
        using var plain = await ConnectAsync();
        var grains = plain.Services.GetRequiredService<IClusterClient>();
        foreach (var bytes in Sizes)
        {
            foreach (var call in OversizedCall.All.DistinctBy(static call => call.Field))
            {
                var (grain, arguments) = (call.Method.DeclaringType!, call.CreateArguments(bytes));
                var key = grain == typeof(IReplicaGrain) ? Replica : "dc1";
                await RefusedAsync($"our client, {bytes}", call.Path, () => CallAsync(OwnReference(grain, key), call.Method, arguments));
                await RefusedAsync(
                    $"plain client, {bytes}", call.Path, () => CallAsync(grains.GetGrain(grain, key), call.Method, arguments));
            }

            var text = new string('x', bytes);
            await RefusedAsync($"our client, {bytes}", "keyspace", async () => await Client.PutAsync(text, "key", "value"));
            await RefusedAsync($"plain client, {bytes}", "grain key", () => CallAsync(
                grains.GetGrain<IPingGrain>(text), typeof(IPingGrain).GetMethod(nameof(IPingGrain.PingAsync))!, []));
        }

        await plain.StopAsync();
        Finish();
    }

    [Fact]
    public async Task Many_large_messages_at_once_do_not_exhaust_the_heap()
    {
        var request = new ReadRequest(new byte[8_000_000], Patience);
        var clients = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => ConnectAsync()));
        var calls = Task.WhenAll(
            from client in clients
            from repeat in Enumerable.Range(0, 20)
            select client.Services.GetRequiredService<IClusterClient>().GetGrain<IReplicaGrain>(Replica).ReadAsync(request));
        while (!calls.IsCompleted)
        {
            await ServesAsync();
        }

        Assert.All(await calls, static result => Assert.Equal(RejectionReason.InvalidArgument, ReasonOf(result)));
        await Task.WhenAll(clients.Select(static client => client.StopAsync()));
        Array.ForEach(clients, static client => client.Dispose());
        Finish();
    }

    [Fact]
    public async Task The_HTTP_and_DNS_ports_refuse_too()
    {
        const string Host = "HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n";
        foreach (var bytes in Sizes)
        {
            foreach (var (port, target) in new[] { (webPort, "POST /place"), (consulPort, "PUT /v1/kv/key") })
            {
                await SendAsync("path", port, $"{target}/", "HTTP/1.1 414");
                await SendAsync("header", port, $"{target} {Host}X-Consul-Token: ", "HTTP/1.1 431");
                await SendAsync("body", port, $"{target} {Host}Content-Length: {bytes}\r\n\r\n", "HTTP/1.1 4");
            }

            await SendAsync("query", dnsPort, "", "");

            async Task SendAsync(string field, int port, string start, string expected)
            {
                var startedAt = Stopwatch.GetTimestamp();
                var answer = await FloodAsync(port, start, bytes);
                times.Add(($"HTTP and DNS, {bytes}", $"{field} {start.Split('\r')[0]}", Stopwatch.GetElapsedTime(startedAt)));

                // A reset can overtake the answer.
                Assert.True(answer.Length == 0 || (expected.Length > 0 && answer.StartsWith(expected, StringComparison.Ordinal)), answer);
                await ServesAsync();
            }
        }

        Finish();
    }

    // Returns the beginning of the answer. Empty if the server has closed the connection instead.
    private static async Task<string> FloodAsync(int port, string start, int bytes)
    {
        using var patience = new CancellationTokenSource(Patience);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port);
        var request = new byte[start.Length + bytes];
        request.AsSpan().Fill((byte)'x');
        System.Text.Encoding.ASCII.GetBytes(start, request);
        var sending = Record.ExceptionAsync(() => socket.SendAsync(request, patience.Token).AsTask());
        var answer = new byte[100];
        try
        {
            return System.Text.Encoding.ASCII.GetString(answer, 0, await socket.ReceiveAsync(answer, patience.Token));
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.ConnectionReset)
        {
            return "";
        }
        finally
        {
            await patience.CancelAsync();
            await sending;
        }
    }

    private static async Task<object?> CallAsync(object grain, MethodInfo method, object?[] arguments)
    {
        var call = (Task)method.Invoke(grain, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;
        await call;
        return call.GetType().GetProperty(nameof(Task<object>.Result))!.GetValue(call);
    }

    private static RejectionReason? ReasonOf(object? reply) => reply switch
    {
        Rejected rejected => rejected.Reason,
        ReadRejected rejected => rejected.Reason,
        _ => reply?.GetType().GetProperties().Where(static property => property.Name is "Failure" or "Rejection" or "Refusal")
            .Select(property => ReasonOf(property.GetValue(reply))).FirstOrDefault(),
    };

    private object OwnReference(Type grain, string key)
    {
        Assert.True(Client.Links!.TryGetLink(new("dc1"), out var link));
        object?[] arguments = [key, null];
        typeof(IDatacenterLink).GetMethod(nameof(IDatacenterLink.TryGetGrain))!.MakeGenericMethod(grain).Invoke(link, arguments);
        return arguments[1]!;
    }

    private async Task RefusedAsync(string group, string request, Func<Task<object?>> call)
    {
        object? reply = null;
        var startedAt = Stopwatch.GetTimestamp();
        var failure = await Record.ExceptionAsync(async () => reply = await call());
        times.Add((group, request, Stopwatch.GetElapsedTime(startedAt)));
        var namesLimit = failure is ArgumentException && (failure.Message.Contains("more than") || failure.Message.Contains("at most"));
        Assert.True(namesLimit || ReasonOf(reply) == RejectionReason.InvalidArgument, $"{group}, {request}: {failure ?? reply}");
        await ServesAsync();
    }

    private async Task ServesAsync() => Assert.IsType<Applied>(await Client.PutAsync("default", "other", "client"));

    private async Task<IHost> ConnectAsync()
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleansClient(client => client
            .UseStaticClustering(new IPEndPoint(IPAddress.Loopback, ports.Gateway))
            .Configure<ClusterOptions>(static cluster => (cluster.ClusterId, cluster.ServiceId) = ("dc1", "multidc"))
            .Configure<ClientMessagingOptions>(static messaging =>
            {
                messaging.ResponseTimeout = Patience;
                messaging.MaxMessageHeaderSize = int.MaxValue;
                messaging.MaxMessageBodySize = int.MaxValue;
            }));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private void Finish()
    {
        foreach (var group in times.GroupBy(static one => one.Group))
        {
            var sorted = group.OrderBy(static one => one.Time).ToArray();
            output.WriteLine($"{group.Key} bytes: {sorted.Length} requests, median {sorted[sorted.Length / 2].Time.TotalSeconds:0.000} s, "
                + $"slowest {sorted[^1].Time.TotalSeconds:0.000} s ({sorted[^1].Request})");
        }

        Assert.False(silo.HasExited);
        Assert.DoesNotContain(nameof(OutOfMemoryException), silo.All, StringComparison.Ordinal);
    }
}
