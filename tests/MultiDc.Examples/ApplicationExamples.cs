using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;
using Orleans.Hosting;

namespace Examples;

internal static class ApplicationExamples
{
    public static void Silo(WebApplicationBuilder builder)
    {
        #region Application
        builder.UseOrleans(silo => silo.UseMultiDcApplication("shop"));
        #endregion
    }

    public static void Client(WebApplicationBuilder builder)
    {
        #region ApplicationClient
        builder.UseOrleansClient(client => client.UseMultiDcApplication("shop"));
        #endregion
    }
}
