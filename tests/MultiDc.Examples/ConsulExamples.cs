using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Consul;

namespace Examples;

internal static class ConsulExamples
{
    public static void Api(WebApplication app)
    {
        #region Api
        app.MapMultiDcConsul(options => options.HostAddress = "10.1.0.5");
        #endregion
    }

    public static void Discovery(WebApplicationBuilder builder)
    {
        #region Discovery
        builder.Services.AddMultiDcServiceDiscovery();
        builder.Services.AddHttpClient("orders", http => http.BaseAddress = new("http://orders")).AddServiceDiscovery();
        #endregion
    }

    public static void Service(WebApplicationBuilder builder)
    {
        #region Service
        builder.Services.AddMultiDcService("orders", options => options.Tags.Add("v2"));
        #endregion
    }
}
