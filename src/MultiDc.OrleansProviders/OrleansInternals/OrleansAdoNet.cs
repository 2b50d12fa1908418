using System.Data.Common;
using MultiDc.Client.OrleansInternals;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>Orleans' optional ADO.NET storage. It knows the drivers of all its invariants, but does not publish them.</summary>
internal static class OrleansAdoNet
{
    public static readonly NamedPackage Package = new("Orleans.Persistence.AdoNet");

    private static readonly NamedMember Create = Package.Declare("Orleans.Persistence.AdoNet.Storage.DbConnectionFactory")
        .Method("CreateConnection", typeof(string), typeof(string));

    public static DbConnection CreateConnection(string invariant, string? connectionString) =>
        (DbConnection)Create.Invoke(null, invariant, connectionString)!;
}
