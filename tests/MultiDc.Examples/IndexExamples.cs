using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;
using MultiDc.OrleansProviders;
using Orleans.Hosting;

namespace Examples;

internal static class IndexExamples
{
    public static void Index(WebApplicationBuilder builder)
    {
        #region Index
        var byCustomer = new GrainIndex<OrderGrain, Order, string>("by-customer", order => order.Customer);
        builder.UseOrleans(silo => silo.UseMultiDcApplication("shop").AddMultiDcGrainIndex(byCustomer));
        #endregion
    }

    internal sealed record Order(string Customer);

    internal sealed class OrderGrain : Grain<Order>;
}
