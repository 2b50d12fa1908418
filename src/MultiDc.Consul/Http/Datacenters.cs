namespace MultiDc.Consul.Http;

/// <summary>The datacenters as they are now. They come and go while a gateway runs.</summary>
internal sealed class Datacenters(Store store)
{
    /// <summary>As the parameter <c>dc</c>: all of them.</summary>
    public const string Any = "*";

    public string Local => store.Datacenter;

    /// <summary>The local one first.</summary>
    public string[] All => [.. (store.Client.Links?.Datacenters ?? []).Select(static one => one.Value).Prepend(Local).Distinct()];

    /// <summary>The datacenter of that name, or the local one if the name is empty.</summary>
    public string Require(string name) => name.Length == 0 ? Local
        : All.Contains(name)
            ? name : throw RefusedException.Failed($"No path to datacenter \"{name}\". There are {string.Join(", ", All)}");
}
