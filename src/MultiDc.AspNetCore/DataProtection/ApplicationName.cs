using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client.Integrations;

namespace MultiDc.AspNetCore.DataProtection;

/// <summary>
/// Chooses the name under which data is protected. ASP.NET Core's default is the application's folder, so processes in different folders
/// would reject each other's cookies. The option Application takes its place.
/// </summary>
internal sealed class ApplicationName(IServiceProvider services, IOptions<MultiDcDataProtectionOptions> multiDc)
    : IConfigureOptions<DataProtectionOptions>, IPostConfigureOptions<DataProtectionOptions>
{
    // A copy, so that its identity tells the default from an equal name that the application has set.
    private readonly string? folder = services.GetApplicationUniqueIdentifier() is { } name ? new string(name.AsSpan()) : null;

    // Applications without a name keep the folder: it is all that separates them.
    private readonly string? application = multiDc.Value.Application is ApplicationKeys.Unnamed ? null : multiDc.Value.Application;

    private bool isDefault;

    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(static one => one.ServiceType == typeof(ApplicationName)))
        {
            return;
        }

        services.AddSingleton<ApplicationName>().AddSingleton<IPostConfigureOptions<DataProtectionOptions>>(Find);
        for (var i = services.Count - 1; i >= 0; i--)
        {
            var service = services[i];
            if (service.ServiceType == typeof(IConfigureOptions<DataProtectionOptions>) && IsOfAspNetCore(service.ImplementationType))
            {
                // Right after the default is set, and so before each SetApplicationName.
                services.Insert(i + 1, ServiceDescriptor.Singleton<IConfigureOptions<DataProtectionOptions>>(Find));
            }
            else if (service.ServiceType == typeof(IDataProtectionProvider)
                && service.ImplementationFactory is { } create && IsOfAspNetCore(create.Method.DeclaringType))
            {
                services[i] = ServiceDescriptor.Singleton(provider => Find(provider).CreateProvider(create));
            }
        }
    }

    public void Configure(DataProtectionOptions options) => options.ApplicationDiscriminator = folder;

    public void PostConfigure(string? name, DataProtectionOptions options)
    {
        if (name == Options.DefaultName && ReferenceEquals(options.ApplicationDiscriminator, folder))
        {
            (options.ApplicationDiscriminator, isDefault) = (application ?? folder, true);
        }
    }

    private static ApplicationName Find(IServiceProvider provider) => provider.GetRequiredService<ApplicationName>();

    private static bool IsOfAspNetCore(Type? type) => type?.Assembly == typeof(DataProtectionOptions).Assembly;

    // Data from before the keys moved has the folder. Data of release 0.3.0 has the application, even if the folder was set as the name.
    // Any other name that was set has never changed, and may be all that separates two applications with the same keys.
    private IDataProtectionProvider CreateProvider(Func<IServiceProvider, object> create)
    {
        var current = (IDataProtectionProvider)create(services);
        var name = services.GetRequiredService<IOptions<DataProtectionOptions>>().Value.ApplicationDiscriminator;
        return application is null || (name != folder && !(isDefault && name == application))
            ? current
            : new RenamedProvider(current, (IDataProtectionProvider)create(new WithName(services, name == folder ? application : folder)));
    }

    private sealed class WithName(IServiceProvider services, string? name) : IServiceProvider
    {
        public object? GetService(Type serviceType) => serviceType == typeof(IOptions<DataProtectionOptions>)
            ? Options.Create(new DataProtectionOptions { ApplicationDiscriminator = name })
            : services.GetService(serviceType);
    }
}
