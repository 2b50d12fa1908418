using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.CommandLine;
using MultiDc.Host.Applications;
using MultiDc.Host.Consul;
using MultiDc.Host.GlobalGrains;
using MultiDc.Host.Streams;
using MultiDc.Routing.Settings;
using MultiDc.Routing.Tls;
using MultiDc.Server.Hosting;
using MultiDc.Web;
using MultiDc.Web.Access;
using MultiDc.Web.Console;
using MultiDc.Web.Console.Data;
using MultiDc.Web.Health;
using MultiDc.Web.Metrics;

namespace MultiDc.Host.Web;

/// <summary>
/// The web face of <c>multidc run</c>. It is an application of its own beside the silo: it answers before the silo has started, and until
/// it has stopped, so that others can see both.
/// </summary>
internal sealed class WebFace : IAsyncDisposable
{
    private readonly WebApplication? application;

    private WebFace(WebApplication? application) => this.application = application;

    /// <summary>Where it listens. Null if it is off.</summary>
    public string? Address => application?.Urls.First();

    /// <summary>Reads the section <c>Web</c>.</summary>
    /// <param name="configuration">The configuration.</param>
    /// <param name="multiDc">The options of the silo.</param>
    /// <param name="isForDevelopment">True if the silo has no configuration of its own. Its console then shows the data.</param>
    /// <returns>The options. Null if the web face is off.</returns>
    /// <exception cref="OptionsValidationException">A setting is not valid. The messages are for operators.</exception>
    public static WebOptions? ReadOptions(IConfiguration configuration, MultiDcOptions multiDc, bool isForDevelopment = false)
    {
        var web = new WebOptions();
        var problems = SettingsSection.Bind(configuration.GetSection("Web"), web);
        web.ShowData |= isForDevelopment && !web.Open && !multiDc.Tls.IsOn && configuration["Web:ShowData"] is null;
        if (problems.Count == 0 && web.Address.Length > 0
            && (WebAddress.DescribeProblem(web, multiDc) ?? CertificateOf(web).DescribeProblem()) is { } problem)
        {
            problems = [problem];
        }

        return problems.Count > 0 ? throw new OptionsValidationException("Web", typeof(WebOptions), problems)
            : web.Address.Length > 0 ? web
            : null;
    }

    /// <summary>Begins to listen, unless it is off.</summary>
    /// <param name="web">The options. Null: it is off.</param>
    /// <param name="multiDc">The options of the silo.</param>
    /// <param name="silo">The silo's services.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="CommandException">The port cannot be opened.</exception>
    public static async Task<WebFace> StartAsync(
        WebOptions? web, MultiDcOptions multiDc, IServiceProvider silo, CancellationToken cancellationToken)
    {
        if (web is null)
        {
            return new(null);
        }

        var endpoint = WebAddress.Parse(web.Address)!;
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddRoutingCore();
        builder.Services.AddSingleton(silo.GetRequiredService<ILoggerFactory>());
        builder.Services.AddSingleton<IServiceCatalog>(new ConsoleServices(
            silo.GetRequiredService<IConfiguration>()[$"{ConsulApiOptions.Section}:Keyspace"] ?? ConsulApiOptions.DefaultKeyspace));
        builder.Services.AddSingleton<IApplicationCatalog, ConsoleApplications>();
        builder.Services.AddSingleton<IApplicationInspector, ApplicationInspector>();
        builder.Services.AddSingleton<IStreamCatalog, ConsoleStreams>();
        builder.Services.AddSingleton<IDoctor>(new ConsoleDoctor(multiDc, silo));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Listen(
                endpoint, listen => WebTls.AddTo(listen, silo.GetRequiredService<ConnectionSecurity>().Files, CertificateOf(web), silo));
        });
        WebPort.LimitBuffers(builder.WebHost);
        WebPort.AddTo(builder.Services, silo.GetRequiredService<TimeProvider>());
        var application = builder.Build();
        application.Use(WebPort.ServeAsync);
        var door = WebDoor.Of(silo);
        IEndpointConventionBuilder[] guarded =
        [
            MetricsEndpoint.Map(application, "/metrics", silo, door),
            ConsoleEndpoints.Map(application, "/", silo, door),
        ];
        foreach (var one in guarded.Where(_ => web.Open))
        {
            one.AllowAnonymous();
        }

        foreach (var one in guarded.Where(_ => web.ShowData))
        {
            one.ShowMultiDcData();
        }

        HealthEndpoints.Map(application, "/health", silo);
        await ListenAsync(application, $"the web server cannot listen on {endpoint} (Web:Address, --web)", cancellationToken)
            .ConfigureAwait(false);
        return new(application);
    }

    public async ValueTask DisposeAsync()
    {
        if (application is not null)
        {
            await application.StopAsync().ConfigureAwait(false);
            await application.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Starts an application that has a port.</summary>
    /// <param name="application">The application.</param>
    /// <param name="failure">The beginning of the message if the port cannot be opened.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="CommandException">The port cannot be opened.</exception>
    public static async Task ListenAsync(WebApplication application, string failure, CancellationToken cancellationToken)
    {
        try
        {
            await application.StartAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IOException or AddressInUseException or System.Net.Sockets.SocketException)
        {
            await application.DisposeAsync().ConfigureAwait(false);
            throw new CommandException(ExitCode.ServiceUnavailable, $"{failure}: {exception.GetBaseException().Message}", exception);
        }
    }

    private static PortCertificate CertificateOf(WebOptions web) => new("Web", web.CertificateFile, web.KeyFile);
}
