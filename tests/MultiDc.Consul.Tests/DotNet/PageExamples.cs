using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace MultiDc.Consul.Tests.DotNet;

/// <summary>The C# of docs/develop/consul.md.</summary>
internal static class PageExamples
{
    public static void Register(WebApplicationBuilder builder)
    {
        #region register
        builder.Services.AddMultiDcService("orders");
        #endregion
    }

    public static void Discover(WebApplicationBuilder builder)
    {
        #region discover
        builder.Services.AddMultiDcServiceDiscovery();
        builder.Services.AddHttpClient("orders", http => http.BaseAddress = new("http://orders")).AddServiceDiscovery();
        #endregion
    }

    public static void Proxy(WebApplicationBuilder builder)
    {
        #region proxy
        builder.Services.AddMultiDcServiceDiscovery();
        builder.Services.AddReverseProxy().LoadFromConfig(builder.Configuration.GetSection("ReverseProxy"))
            .AddServiceDiscoveryDestinationResolver();
        #endregion
    }

    public static void Serve(WebApplication app)
    {
        #region serve
        app.MapMultiDcConsul();
        #endregion
    }
}
