using MultiDc.OrleansProviders;
using Orleans.Concurrency;

namespace Examples;

#region CachedRead
public interface IProductGrain : IGrainWithStringKey
{
    [ReadOnly, CachedRead]
    Task<decimal> GetPriceAsync(string currency);

    Task SetPriceAsync(decimal price);
}
#endregion
