using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.Ring;
using Orleans.Serialization;
using Orleans.Storage;

namespace MultiDc.Server.Hosting;

/// <summary>Finds the providers that may keep data under Orleans' ServiceId.</summary>
internal static class OtherProviders
{
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    // By name, because the application need not have these packages.
    private static readonly string[] Contracts =
    [
        "Orleans.Storage.IGrainStorage", "Orleans.IReminderTable", "Orleans.Streams.IQueueAdapterFactory",
        "Orleans.Transactions.Abstractions.ITransactionalStateStorageFactory",
    ];

    // Their providers ignore the id, or keep everything in memory.
    private static readonly string[] HarmlessAssemblies =
        ["MultiDc.OrleansProviders", "Orleans.Persistence.Memory", "Orleans.Reminders", "Orleans.Streaming", "Orleans.TestingHost"];

    // None of these can tell a provider the id.
    private static readonly Type[] HarmlessInputs =
    [
        typeof(ValueType), typeof(ILogger), typeof(ILoggerFactory), typeof(TimeProvider), typeof(IGrainStorageSerializer),
        typeof(Serializer), typeof(DeepCopier),
    ];

    // An object that was registered is older than the id.
    public static bool MayBeOne(ServiceDescriptor service) =>
        Contracts.Contains(service.ServiceType.FullName) && service.ServiceKey is not RingMemory.StorageName
        && (service.IsKeyedService ? service.KeyedImplementationInstance : service.ImplementationInstance) is null;

    /// <summary>Creates the providers, and lists their types. Empty if there is none.</summary>
    public static async Task<string> DescribeAsync(IServiceProvider services, IServiceCollection registered)
    {
        await using var scope = services.CreateAsyncScope();
        return string.Join(", ", registered
            .Where(MayBeOne)
            .SelectMany(service => scope.ServiceProvider.GetKeyedServices(service.ServiceType, service.ServiceKey))
            .OfType<object>()
            .Select(static provider => provider.GetType())
            .Where(static type => !HarmlessAssemblies.Contains(type.Assembly.GetName().Name) && CanLearnId(type))
            .Select(static type => type.Name)
            .Distinct());
    }

    private static bool CanLearnId(Type type) => type.GetConstructors(Members)
        .SelectMany(static constructor => constructor.GetParameters(), static (_, parameter) => parameter.ParameterType)
        .Concat(type.GetProperties(Members).Where(static property => property.CanWrite).Select(static property => property.PropertyType))
        .Concat(type.GetFields(Members).Where(static one => !one.IsInitOnly).Select(static one => one.FieldType))
        .Any(static input => !HarmlessInputs.Any(input.IsAssignableTo));
}
