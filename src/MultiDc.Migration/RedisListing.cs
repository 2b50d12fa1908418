using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Hosting;
using Orleans.Persistence;
using StackExchange.Redis;

namespace MultiDc.Migration;

/// <summary>Lists the states of Orleans' Redis storage. Its keys are SERVICEID/state/TYPE/KEY/NAME.</summary>
internal sealed class RedisListing(Source source)
{
    private readonly DeclaredStates declared = new(source.Services);

    public async IAsyncEnumerable<ListedState> ListAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var options = source.Services.OptionsOf<RedisStorageOptions>(source.Name);
        if (options.GetStorageKey is not null)
        {
            source.Fail($"storage '{source.Name}'", "Its GetStorageKey cannot be reversed. Give its states to CopyGrainsToMultiDcAsync.");
            yield break;
        }

        var (redis, isShared) = await options.CreateMultiplexer(options);
        await using var owned = isShared ? null : redis;
        var prefix = $"{source.ServiceId}/state/";
        var pattern = string.Concat(prefix.Select(static c => c is '*' or '?' or '[' or '\\' ? $"\\{c}" : $"{c}")) + "*";
        foreach (var server in redis.GetServers().Where(static server => !server.IsReplica && server.ServerType != ServerType.Sentinel))
        {
            await foreach (var key in server.KeysAsync(redis.GetDatabase().Database, pattern).WithCancellation(cancellationToken))
            {
                var found = Interpret(((byte[])key!)[Encoding.UTF8.GetByteCount(prefix)..]).ToArray();
                if (found is [])
                {
                    source.Fail($"{key}", Source.NoClass);
                }

                foreach (var one in found.Where(one => source.Serves(one.State)))
                {
                    yield return one;
                }
            }
        }
    }

    // Type, key and name may all contain slashes, so the declared states decide where each ends.
    private IEnumerable<ListedState> Interpret(byte[] path)
    {
        int[] slashes = [.. Enumerable.Range(1, Math.Max(0, path.Length - 1)).Where(at => path[at] == '/')];
        return from first in slashes
               from last in slashes
               where last > first
               let grain = GrainId.Create(new GrainType(path[..first]), new IdSpan(path[(first + 1)..last]))
               from state in declared.Of(grain) ?? []
               where state.Name == Encoding.UTF8.GetString(path.AsSpan(last + 1))
               select new ListedState(grain, state);
    }
}
