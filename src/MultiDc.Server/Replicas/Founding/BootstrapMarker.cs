using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas.Founding;

/// <summary>
/// The permission to found a new system. An empty silo cannot tell a first start from the loss of its disk while the others are silent, so
/// an operator must say so. The permission is kept in the store, and is lost with it.
/// </summary>
/// <param name="records">The store's records.</param>
/// <param name="dataFolder">The folder in which <c>multidc init</c> has left its file. Empty if the silo has none.</param>
internal sealed class BootstrapMarker(ReplicaRecords records, string dataFolder)
{
    /// <summary>The file in the data folder. Its content does not matter.</summary>
    public const string FileName = "BOOTSTRAP";

    /// <summary>What a silo without the marker reports.</summary>
    public const string Missing =
        "this silo has no data, and does not create a system by itself. If this is the first start of a new system, run 'multidc "
        + "bootstrap'. Otherwise, start the silos that have the data, and check that MultiDc:Datacenters lists all datacenters";

    /// <summary>True if the store has the marker. The file is moved into the store first, so that it cannot outlive a database.</summary>
    public async ValueTask<bool> IsPresentAsync()
    {
        var file = Path.Combine(dataFolder, FileName);
        if (dataFolder.Length > 0 && File.Exists(file))
        {
            await records.SetBootstrapAllowedAsync();
            File.Delete(file);
        }

        return await records.IsBootstrapAllowedAsync();
    }
}
