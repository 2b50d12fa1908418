using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;

namespace MultiDc.Shop;

/// <summary>Registers the services of the shop, except for its silo and the client of MultiDc.</summary>
internal static class ShopServices
{
    public static IServiceCollection AddShop(this IServiceCollection services)
    {
        services.AddOptions<ShopOptions>().BindConfiguration("Shop")
            .Validate(static options => Names.IsKeyspace(options.Keyspace), $"Shop:Keyspace is no keyspace name: {Names.Rule}")
            .Validate(static options => options.Patience > TimeSpan.Zero, "Shop:Patience must be longer than nothing")
            .ValidateOnStart();
        services.AddMultiDcGrainStorageAsDefault(static (OptionsBuilder<MultiDcStorageOptions> options) =>
            options.Configure<IOptions<ShopOptions>>(static (storage, shop) =>
                (storage.Application, storage.Keyspace) = ("shop", shop.Value.Keyspace)));
        services.AddSingleton<ShopStore>();
        services.AddProblemDetails();
        services.AddValidation();
        services.AddExceptionHandler<ProblemHandler>();

        // Without this, answers describe what is wrong with a request only during development.
        services.Configure<RouteHandlerOptions>(static routes => routes.ThrowOnBadRequest = true);
        return services;
    }
}
