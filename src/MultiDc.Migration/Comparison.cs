using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using Orleans.Storage;

namespace MultiDc.Migration;

/// <summary>Compares copies with their sources. A copy that nobody has changed has the revision at which its mark was created.</summary>
internal sealed class Comparison(IServiceProvider services, Action<string, string> fail)
{
    private readonly ConcurrentDictionary<MultiDcProviderOptions, ProviderConnection> connections = new();
    private long equal;
    private long changed;
    private long notCompared;

    public long Equal => equal;

    public long Changed => changed;

    public long NotCompared => notCompared;

    public async ValueTask AddStateAsync(ListedState listed, CancellationToken cancellationToken)
    {
        var (grain, state) = listed;
        try
        {
            var options = services.OptionsOf<MultiDcStorageOptions>(state.Storage);
            var storage = services.GetRequiredKeyedService<IGrainStorage>(options.CopyFrom);
            var serializer = StateSerializer.For(services, options);
            var source = new FormerStorage(services, storage, serializer);
            if (await source.ReadAsync(state, grain, cancellationToken) is not { } content)
            {
                return;
            }

            var connection = ConnectionOf(options);
            var (key, mark) = (connection.Keys.State(grain, state.Name), connection.Keys.CopyMark(grain, state.Name));
            if (await FindUnchangedAsync(connection, $"{listed.Id}", key, mark, cancellationToken) is not { } copy)
            {
                return;
            }

            var bytes = content.ToArray();
            var stored = await StateStore.ReadAsync(connection.Keyspace, key, ReadLevel.Linearizable, cancellationToken);
            if (stored?.ETag.Revision != copy.ModifyRevision.Value)
            {
                Interlocked.Increment(ref changed);
            }
            else if (stored.Content.Span.SequenceEqual(bytes) || serializer.AreEqual(state.Stored, content, new(stored.Content)))
            {
                // The bytes differ if the copy was made in another format.
                Interlocked.Increment(ref equal);
            }
            else if ((await source.ReadAsync(state, grain, cancellationToken))?.ToArray().SequenceEqual(bytes) == false)
            {
                // A member that was not stored gets a new id or time at each read.
                Interlocked.Increment(ref notCompared);
            }
            else
            {
                fail($"{listed.Id}", DescribeDifference(key, mark));
            }
        }
        catch (Exception exception) when (exception is not (OperationCanceledException or MultiDcRejectedException { IsTransient: true }))
        {
            fail($"{listed.Id}", exception.Message);
        }
    }

    public async ValueTask AddReminderAsync(ReminderEntry row, CancellationToken cancellationToken)
    {
        var connection = ConnectionOf(services.OptionsOf<MultiDcReminderTableOptions>(Options.DefaultName));
        var (what, keys) = ($"reminder {row.GrainId}/{row.ReminderName}", connection.Keys);
        var (key, mark) = (keys.Reminder(row.GrainId, row.ReminderName), keys.ReminderCopyMark(row.GrainId, row.ReminderName));
        if (await FindUnchangedAsync(connection, what, key, mark, cancellationToken) is not { } copy)
        {
            return;
        }

        if (copy.Value.Span.SequenceEqual(StoredValue.OfJson(StoredReminder.Of(row))))
        {
            Interlocked.Increment(ref equal);
        }
        else
        {
            fail(what, DescribeDifference(key, mark));
        }
    }

    private static string DescribeDifference(string key, string mark) =>
        $"The former provider has changed it since its copy. Stop its silos, delete '{key}' and '{mark}', and try again.";

    private ProviderConnection ConnectionOf(MultiDcProviderOptions options) => connections.GetOrAdd(options, one => new(services, one));

    private async Task<KeyValueEntry?> FindUnchangedAsync(
        ProviderConnection connection, string what, string key, string markKey, CancellationToken cancellationToken)
    {
        if (await connection.Keyspace.GetEntryAsync(markKey, cancellationToken) is not { } mark)
        {
            fail(what, "It has no copy. Stop the silos that use the former provider, and try again.");
            return null;
        }

        var copy = await connection.Keyspace.GetEntryAsync(key, cancellationToken);
        if (copy?.ModifyRevision == mark.CreateRevision)
        {
            return copy;
        }

        Interlocked.Increment(ref changed);
        return null;
    }
}
