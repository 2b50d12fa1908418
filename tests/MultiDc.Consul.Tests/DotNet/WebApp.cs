using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace MultiDc.Consul.Tests.DotNet;

/// <summary>An ASP.NET Core application with a MultiDc client, at a free port.</summary>
internal sealed class WebApp : IAsyncDisposable
{
    private WebApplication app = null!;
    private bool isStopped;

    public HealthStatus Health { get; set; } = HealthStatus.Healthy;

    public string Url => app.Urls.Single();

    public TestLog Log { get; } = new();

    public HttpClient Orders => app.Services.GetRequiredService<IHttpClientFactory>().CreateClient("orders");

    public static async Task<WebApp> StartAsync(
        IMultiDcClient client, Action<WebApplicationBuilder> add, Action<WebApplication>? map = null)
    {
        var (started, builder) = (new WebApp(), WebApplication.CreateEmptyBuilder(new()));
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRouting().AddSingleton(client).AddHealthChecks().AddCheck("database", () => new(started.Health));
        started.Log.AddTo(builder.Logging, "app");
        add(builder);
        started.app = builder.Build();
        map?.Invoke(started.app);
        await started.app.StartAsync();
        return started;
    }

    /// <summary>An instance of <c>orders</c> that answers with its name.</summary>
    public static Task<WebApp> StartOrdersAsync(IMultiDcClient client, string name, Action<WebApplicationBuilder>? add = null) =>
        StartAsync(client, add ?? PageExamples.Register, app => app.MapGet("/", () => name));

    /// <summary>Waits until exactly these instances answer a series of requests.</summary>
    public static Task ReachAsync(HttpClient http, string names, Action? step = null) => Wait.UntilAsync(
        $"'{names}' answer",
        async () =>
        {
            step?.Invoke();
            var answers = new SortedSet<string>();
            for (var i = 0; i < 24; i++)
            {
                using var response = await http.GetAsync(new Uri("/", UriKind.Relative));
                answers.Add(await response.Content.ReadAsStringAsync());
            }

            return string.Join(' ', answers);
        },
        answers => answers == names);

    public async ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref isStopped, true))
        {
            await app.StopAsync();
            await app.DisposeAsync();
        }
    }
}
