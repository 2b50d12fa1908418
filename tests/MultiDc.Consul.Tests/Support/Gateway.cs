using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace MultiDc.Consul.Tests.Support;

/// <summary>Consul's API over a client, on Kestrel at a free port of the loopback address.</summary>
internal sealed class Gateway : IAsyncDisposable
{
    private readonly WebApplication app;
    private readonly MeterReadings waiting;
    private bool isStopped;

    private Gateway(WebApplication app, TestLog log)
    {
        (this.app, Log, Api) = (app, log, new(app.Urls.Single()));
        var scope = app.Services.GetRequiredService<IMeterFactory>();
        waiting = new(instrument =>
            instrument is { Name: "multidc.consul.blocking_queries", Meter.Name: "MultiDc" } && instrument.Meter.Scope == scope);
    }

    public Api Api { get; }

    /// <summary>All that MultiDc's categories have logged, and the warnings of others.</summary>
    public TestLog Log { get; }

    /// <summary>Runs before the first byte of each answer is sent, and can delay it.</summary>
    public Func<Task>? BeforeAnswer { get; set; }

    /// <summary>How many blocking queries wait.</summary>
    public long Waiting
    {
        get
        {
            waiting.Observe();
            return waiting.All is [.., var last] ? (long)last.Value : 0;
        }
    }

    public static async Task<Gateway> StartAsync(
        IMultiDcClient client, TimeProvider? time = null, Action<MultiDcConsulOptions>? configure = null,
        Action<ListenOptions>? listen = null)
    {
        var (builder, log) = (WebApplication.CreateEmptyBuilder(new()), new TestLog());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen ?? (static _ => { })));
        builder.Services.AddRoutingCore().AddMetrics().AddSingleton(client).AddSingleton(time ?? TimeProvider.System);
        log.AddTo(builder.Logging, "gateway");
        builder.Logging.AddFilter("MultiDc", LogLevel.Trace);
        var app = builder.Build();
        Gateway? gateway = null;
        app.Use((context, next) =>
        {
            context.Response.OnStarting(() => gateway?.BeforeAnswer?.Invoke() ?? Task.CompletedTask);
            return next(context);
        });
        app.MapMultiDcConsul(options =>
        {
            options.RequestTimeout = TimeSpan.FromMinutes(1);
            configure?.Invoke(options);
        });
        await app.StartAsync();
        gateway = new(app, log);
        return gateway;
    }

    /// <summary>Sends a blocking query, and returns when it waits.</summary>
    public async Task<Task<Answer>> BlockAsync(string target, Api? caller = null)
    {
        var before = Waiting;
        var query = (caller ?? Api).GetAsync(target);
        await Wait.UntilAsync($"{target} waits", () => query.IsCompleted || Waiting > before);
        if (query.IsCompleted)
        {
            Assert.Fail($"{target} does not wait: {await query}");
        }

        return query;
    }

    public async ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref isStopped, true))
        {
            waiting.Dispose();
            await app.StopAsync();
            await app.DisposeAsync();
        }
    }
}
