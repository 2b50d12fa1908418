namespace MultiDc.Web.Console.Data;

/// <summary>Reads the services of Consul's API. Only <c>multidc run</c> has one, because this package does not know the records.</summary>
internal interface IServiceCatalog
{
    /// <summary>True if the visitor may read any service.</summary>
    bool IsVisibleTo(DataReader reader);

    Task<ServicePage> ListServicesAsync(DataReader reader, ServicesRequest request, CancellationToken cancellationToken);

    Task<InstancePage> ListInstancesAsync(DataReader reader, ServicesRequest request, CancellationToken cancellationToken);
}
