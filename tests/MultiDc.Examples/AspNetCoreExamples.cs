using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.AspNetCore;
using MultiDc.Client;
using MultiDc.Medallion;

namespace Examples;

internal static class AspNetCoreExamples
{
    public static void Cache(WebApplicationBuilder builder)
    {
        #region Cache
        builder.Services.AddMultiDcCache(options => options.Application = "shop");
        builder.Services.AddSession();
        #endregion
    }

    public static void DataProtection(WebApplicationBuilder builder)
    {
        #region DataProtection
        builder.Services.AddDataProtection().PersistKeysToMultiDc(options => options.Application = "shop");
        #endregion
    }

    public static void SingletonService(WebApplicationBuilder builder)
    {
        #region SingletonService
        // Mailer is a BackgroundService of your application.
        builder.Services.AddMultiDcSingletonService<Mailer>("mail");
        #endregion
    }

    public static void Configuration(WebApplicationBuilder builder)
    {
        #region Configuration
        builder.AddMultiDcConfiguration(options => options.Application = "shop");
        var host = builder.Configuration["Mail:Host"];   // the key shop/{config}/Mail:Host
        #endregion
    }

    public static void ConfigurationWithoutHost(IMultiDcClient client)
    {
        #region ConfigurationWithoutHost
        var configuration = new ConfigurationBuilder().AddMultiDc(client, options => options.Application = "shop").Build();
        #endregion
    }

    public static void LockProvider(WebApplicationBuilder builder)
    {
        #region LockProvider
        builder.Services.AddMultiDcLockProvider(options => options.Application = "shop");
        #endregion
    }

    public static void Backplane(WebApplicationBuilder builder)
    {
        #region Backplane
        builder.Services.AddSignalR().AddMultiDc();
        #endregion
    }

    private sealed class Mailer : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);
    }
}
