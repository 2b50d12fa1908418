using System.Reflection;
using MultiDc.Client.OrleansInternals;
using Orleans.Serialization;
using Orleans.Storage;

namespace MultiDc.Server.OrleansInternals;

/// <summary>
/// Recognizes Orleans' providers, without needing their packages. These declarations are required, because a provider that is overlooked
/// could lose sight of its data when MultiDc chooses the ServiceId.
/// </summary>
internal static class ProviderTypes
{
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    public static readonly NamedPackage Runtime = new("Orleans.Runtime");
    public static readonly NamedPackage Reminders = new("Orleans.Reminders");
    public static readonly NamedPackage Streaming = new("Orleans.Streaming");
    public static readonly NamedPackage Transactions = new("Orleans.Transactions");

    private static readonly NamedType DevelopmentTable =
        Runtime.Declare("Orleans.Runtime.MembershipService.SystemTargetBasedMembershipTable");

    private static readonly string[] Contracts =
    [
        typeof(IGrainStorage).FullName!,
        Reminders.Declare("Orleans.IReminderTable").FullName,
        Streaming.Declare("Orleans.Streams.IQueueAdapterFactory").FullName,
        Transactions.Declare("Orleans.Transactions.Abstractions.ITransactionalStateStorageFactory").FullName,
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

    /// <summary>True for the table of <c>UseLocalhostClustering</c> and <c>UseDevelopmentClustering</c>.</summary>
    public static bool IsDevelopmentTable(IMembershipTable table) => DevelopmentTable.Is(table.GetType());

    /// <summary>True if providers that store data are registered under this service type.</summary>
    public static bool IsContract(Type service) => Contracts.Contains(service.FullName);

    public static bool MayUseServiceId(Type provider) =>
        !HarmlessAssemblies.Contains(provider.Assembly.GetName().Name) && CanLearnId(provider);

    private static bool CanLearnId(Type type) => type.GetConstructors(Members)
        .SelectMany(static constructor => constructor.GetParameters(), static (_, parameter) => parameter.ParameterType)
        .Concat(type.GetProperties(Members).Where(static property => property.CanWrite).Select(static property => property.PropertyType))
        .Concat(type.GetFields(Members).Where(static one => !one.IsInitOnly).Select(static one => one.FieldType))
        .Any(static input => !HarmlessInputs.Any(input.IsAssignableTo));
}
