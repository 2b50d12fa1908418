using MultiDc.Client;

namespace MultiDc.Fleet;

/// <summary>Orleans cannot list grains. So each device has a plain key too, and a scan finds them all.</summary>
internal sealed class DeviceList(IMultiDcClient client, IGrainFactory grains)
{
    /// <summary>More do not fit on a page.</summary>
    public const int MaxListed = 300;

    // It begins with the application's name, as the providers' keys do. So one right covers all.
    private const string Prefix = "fleet/devices/";

    private readonly MultiDcKeyspace keyspace = client.Keyspace("default");

    public Task AddAsync(string name) => keyspace.PutAsync(Prefix + name, "");

    /// <summary>Returns the first devices, in the order of their names.</summary>
    public async Task<Device[]> GetAsync(CancellationToken stop)
    {
        var keys = await keyspace.ScanAsync(Prefix, stop).Take(MaxListed).ToListAsync(stop);
        var devices = await Task.WhenAll(keys.Select(key => grains.GetGrain<IDeviceGrain>(key.KeyText()[Prefix.Length..]).GetAsync()));
        return [.. devices.OfType<Device>()];
    }
}
