namespace MultiDc.Web.Console.Data;

/// <summary>Reads the clusters with global grains. Only <c>multidc run</c> has one: this package does not know the records.</summary>
internal interface IApplicationCatalog
{
    Task<ApplicationPage> ListAsync(DataReader reader, LocksRequest request, CancellationToken cancellationToken);
}

internal sealed record ApplicationPage(IReadOnlyList<ShownApplication> Applications, byte[]? Next, bool CanShow);

internal sealed record ShownApplication(string Name, string Mode, IReadOnlyList<ShownCluster> Clusters);

internal sealed record ShownCluster(string Name, string State, int Silos, long Grains);
