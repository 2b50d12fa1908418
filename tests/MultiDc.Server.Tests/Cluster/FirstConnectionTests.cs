using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Routing.Links;
using Orleans.Configuration;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>
/// A system is founded only when each datacenter reaches all others. So a first connection that goes wrong must not be the last.
/// </summary>
[Trait("Tier", "cluster")]
public sealed class FirstConnectionTests : IAsyncLifetime
{
    private readonly LoneSilos silos = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await silos.DisposeAsync();

    [Fact]
    public async Task A_gateway_that_was_first_reached_while_its_silo_stopped_is_used_when_it_is_back()
    {
        var stop = new HeldStop();
        await silos.StartAsync(
            "east", ["east"], more: silo => silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(stop));
        var stopping = silos.StopAsync("east");
        await stop.Reached.Task;
        await using var client = silos.Connect("east");
        var link = LinkOf(client);
        try
        {
            await silos.UntilAsync(
                "the client has found no grains there", () => Task.FromResult(link.Trouble),
                trouble => trouble?.Contains("no active silo") == true || IsGivenUp());
            Assert.False(IsGivenUp());
        }
        finally
        {
            stop.Released.SetResult();
            await stopping;
        }

        await silos.StartAsync("east", ["east"]);
        await silos.UntilAsync("east is up", () => Task.FromResult(link.IsUp), static isUp => isUp);

        bool IsGivenUp() => silos.Log.Lines.Any(static line => line.Contains("of datacenter east cannot be used"));
    }

    // A gateway answers only on the connection of a client that it has greeted last. When that ends, it answers on none.
    [Fact]
    public async Task A_gateway_that_greets_an_abandoned_connection_after_the_present_one_is_still_reached()
    {
        var (count, secondAsks, firstEnded) = (0, new TaskCompletionSource(), new TaskCompletionSource());
        await silos.StartAsync("east", ["east"], more: silo => silo.Configure<SiloConnectionOptions>(
            options => options.ConfigureGatewayInboundConnection(pipe => pipe.Use(next => connection => AcceptAsync(connection, next)))));
        await using var client = silos.Connect("east");
        var link = LinkOf(client);
        await silos.UntilAsync("east is up", () => Task.FromResult(link.IsUp), static isUp => isUp);
        Assert.True(count > 2, "the second connection was to get no answers");

        async Task AcceptAsync(ConnectionContext connection, ConnectionDelegate next)
        {
            var (number, open, passed) = (Interlocked.Increment(ref count), connection.Transport, new Pipe());
            if (number > 2)
            {
                await next(connection);
                return;
            }

            var greeting = await open.Input.ReadAsync();
            await passed.Writer.WriteAsync(greeting.Buffer.ToArray());
            open.Input.AdvanceTo(greeting.Buffer.End);
            connection.Transport = new Duplex(passed.Reader, open.Output);
            if (number == 1)
            {
                await secondAsks.Task;
                await passed.Writer.CompleteAsync();
                await next(connection);
                firstEnded.SetResult();
                return;
            }

            var serving = next(connection);
            open.Input.AdvanceTo((await open.Input.ReadAsync()).Buffer.Start);
            secondAsks.SetResult();
            await firstEnded.Task;
            await open.Input.CopyToAsync(passed.Writer).ContinueWith(_ => passed.Writer.Complete(), TaskScheduler.Default);
            await serving;
        }
    }

    private static IDatacenterLink LinkOf(ServiceProvider client) =>
        client.GetRequiredService<IDatacenterLinks>().TryGetLink(new("east"), out var link) ? link : throw new KeyNotFoundException();

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
