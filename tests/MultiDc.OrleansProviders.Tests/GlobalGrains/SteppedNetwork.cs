using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using MultiDc.OrleansProviders.Tests.Silos;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>
/// Delays messages between datacenters by a virtual clock that counts round trips. A write, a linearizable read or a scan takes one, and a
/// relayed call takes a half in each direction.
/// </summary>
/// <remarks>
/// Nothing tells when real silos are idle. So a test lists the messages that its operation needs, and the clock waits for each of them.
/// An operation that needs a further message never ends, and a busy machine cannot change the count.
/// </remarks>
internal sealed class SteppedNetwork
{
    private const double OneWay = 0.5;

    private readonly Lock gate = new();
    private readonly List<Message> messages = [];
    private string? subject;
    private double now;

    public IMultiDcClient Delay(IMultiDcClient client) => new DelayedClient(client, this);

    public IRelayLinks Delay(IRelayLinks links) => new DelayedLinks(links, this);

    /// <summary>Runs an operation, and returns the number of round trips that it has waited for.</summary>
    /// <param name="key">Only messages about grains whose key contains this text are delayed.</param>
    /// <param name="begin">Begins the operation.</param>
    /// <param name="needed">When each message leaves, and what it is.</param>
    public async Task<double> CountAsync(string key, Func<Task> begin, params (double At, string Name)[] needed)
    {
        lock (gate)
        {
            (subject, now) = (key, 0);
            messages.Clear();
        }

        try
        {
            var operation = begin();
            foreach (var step in needed.GroupBy(static message => message.At))
            {
                AdvanceTo(step.Key);
                await Given.UntilAsync(() => operation.IsCompleted || FindNow(step).Count == step.Count(), Describe);
                Assert.False(operation.IsCompleted, $"It has ended at {now} as {operation.Status}. {Describe()}");
            }

            AdvanceTo(FindNow(needed.Where(message => message.At == now)).Max(static message => message.Due));
            await Given.UntilAsync(() => operation.IsCompleted, Describe);
            Assert.True(operation.IsCompletedSuccessfully, $"{Describe()} {operation.Exception}");
            return now;
        }
        finally
        {
            lock (gate)
            {
                subject = null;
                messages.ForEach(static message => message.Arrival.TrySetResult());
            }
        }
    }

    private void AdvanceTo(double time)
    {
        lock (gate)
        {
            now = time;
            messages.FindAll(message => message.Due <= now).ForEach(static message => message.Arrival.TrySetResult());
        }
    }

    // Returns those of the needed messages that have left at the current time.
    private List<Message> FindNow(IEnumerable<(double At, string Name)> needed)
    {
        lock (gate)
        {
            return
            [
                .. needed.CountBy(static one => one.Name)
                    .SelectMany(wanted => messages.Where(sent => sent.At == now && sent.Name == wanted.Key).Take(wanted.Value)),
            ];
        }
    }

    private string Describe()
    {
        lock (gate)
        {
            return $"These messages have left: {string.Join(", ", messages.Select(static message => $"{message.At} {message.Name}"))}";
        }
    }

    private Task TravelAsync(string target, string name, double length)
    {
        lock (gate)
        {
            if (subject is null || !target.Contains(subject, StringComparison.Ordinal))
            {
                return Task.CompletedTask;
            }

            messages.Add(new(now, name, now + length, new(TaskCreationOptions.RunContinuationsAsynchronously)));
            return messages[^1].Arrival.Task;
        }
    }

    // A key such as "app/owners/{purse/7}" gives the name "write owners".
    private Task AskStoreAsync(string verb, ReadOnlyMemory<byte> key)
    {
        var text = Encoding.UTF8.GetString(key.Span);
        return TravelAsync(text, $"{verb} {text.Split('/').ElementAtOrDefault(1)}", 2 * OneWay);
    }

    private sealed record Message(double At, string Name, double Due, TaskCompletionSource Arrival);

    // The providers' queue turns all their requests into these three.
    private sealed class DelayedClient(IMultiDcClient inner, SteppedNetwork network) : DelegatingMultiDcClient(inner)
    {
        public override async Task<ReadResult> GetAsync(
            string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            await (level.IsLocal ? Task.CompletedTask : network.AskStoreAsync("read", key)).ConfigureAwait(false);
            return await Inner.GetAsync(keyspace, key, level, timeout, cancellationToken).ConfigureAwait(false);
        }

        public override async Task<WriteResult> WriteAsync(
            string keyspace, WriteOperation operation, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            await network.AskStoreAsync("write", operation.Key).ConfigureAwait(false);
            return await Inner.WriteAsync(keyspace, operation, timeout, cancellationToken).ConfigureAwait(false);
        }

        public override async IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(
            string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout,
            [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            await network.AskStoreAsync("scan", keys.From).ConfigureAwait(false);
            await foreach (var entry in Inner.ScanPagedAsync(keyspace, keys, backwards, timeout, cancellationToken).ConfigureAwait(false))
            {
                yield return entry;
            }
        }

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new DelayedClient(inner, network);
    }

    private sealed class DelayedLinks(IRelayLinks inner, SteppedNetwork network) : IRelayLinks
    {
        public bool Probe(SiloRecord peer) => inner.Probe(peer);

        public async Task<Attempt> SendAsync(SiloRecord peer, FrameKind kind, RelayedCall call)
        {
            // A request for a handover or a permit has no method.
            var method = call.Request?.GetMethodName();
            await network.TravelAsync($"{call.Target}", $"call {method}", OneWay).ConfigureAwait(false);
            var attempt = await inner.SendAsync(peer, kind, call).ConfigureAwait(false);
            await network.TravelAsync($"{call.Target}", $"reply {method}", OneWay).ConfigureAwait(false);
            return attempt;
        }
    }
}
