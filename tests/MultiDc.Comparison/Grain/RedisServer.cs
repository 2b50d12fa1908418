using System.Globalization;
using System.Net;
using MultiDc.Comparison.Processes;
using MultiDc.Trials.Bench;
using StackExchange.Redis;

namespace MultiDc.Comparison.Grain;

/// <summary>A Redis server on this machine that runs with <c>appendfsync always</c>.</summary>
internal sealed class RedisServer(ConnectionMultiplexer connection, IPEndPoint address) : IAsyncDisposable
{
    // Redis asks for 16 KiB and a header, which jemalloc rounds up.
    private const int ReplicationBlockBytes = 20 * 1024;

    public static async Task<RedisServer> ConnectAsync(IPEndPoint address) =>
        new(await ConnectionMultiplexer.ConnectAsync(new ConfigurationOptions { EndPoints = { address }, AllowAdmin = true }), address);

    public async Task<ServerUsage> GetUsageAsync()
    {
        var info = (await connection.GetServer(address).InfoAsync()).SelectMany(static section => section).ToArray();
        var id = (int)Read("process_id");

        // Redis does not count its flushes. But one follows each write to its log, and nearly all other writes go to sockets.
        // A write to a replica takes an additional, uncounted call whenever it crosses into the next block of the buffer.
        var socketWrites = Read("total_writes_processed") + (Read("total_net_repl_output_bytes") / ReplicationBlockBytes);
        var flushes = ServerProcess.ReadMainThreadWrites(id) - socketWrites;
        return new($"store {id}", ServerProcess.ReadProcessorTime(id), AllocatedBytes: 0, DiskBytes: null, flushes);

        long Read(string name) => long.Parse(info.First(each => each.Key == name).Value, CultureInfo.InvariantCulture);
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();
}
