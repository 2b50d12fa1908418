using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>The client of a restore. It lets a test act as another client at chosen moments.</summary>
internal sealed class RacingClient(IMultiDcClient inner, RacingClient.Moments moments) : DelegatingMultiDcClient(inner)
{
    public override Routing.Links.IDatacenterLinks? Links => moments.Links ?? Inner.Links;

    public override Task<WriteResult> WriteAsync(
        string keyspace, WriteOperation operation, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        moments.OnWrite(keyspace, operation, () => Inner.WriteAsync(keyspace, operation, timeout, cancellationToken));

    public override async Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        var result = await Inner.GetAsync(keyspace, key, level, timeout, cancellationToken);
        await moments.AfterRead(keyspace);
        return result;
    }

    public override async Task<ScanPage> ScanPageAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ScanToken? token = null, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        var page = await Inner.ScanPageAsync(keyspace, prefix, limit, token, timeout, cancellationToken);
        await moments.AfterPage(keyspace);
        return page;
    }

    protected override IMultiDcClient Wrap(IMultiDcClient inner) => new RacingClient(inner, moments);

    internal sealed class Moments
    {
        public Func<string, WriteOperation, Func<Task<WriteResult>>, Task<WriteResult>> OnWrite { get; set; } =
            static (_, _, send) => send();

        /// <summary>If set, it replaces the links of the inner client.</summary>
        public Routing.Links.IDatacenterLinks? Links { get; set; }

        public Func<string, Task> AfterRead { get; set; } = static _ => Task.CompletedTask;

        public Func<string, Task> AfterPage { get; set; } = static _ => Task.CompletedTask;

        /// <summary>Holds back all writes to a keyspace until the action has run once.</summary>
        public void BeforeFirstWrite(string keyspace, Func<Task> act)
        {
            var once = new Lazy<Task>(act);
            OnWrite = async (target, _, send) =>
            {
                await (target == keyspace ? once.Value : Task.CompletedTask);
                return await send();
            };
        }
    }
}
