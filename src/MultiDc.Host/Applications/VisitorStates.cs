using System.Text;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Applications;

/// <summary>A state of a grain, with the entry of its key. The entry has no value.</summary>
internal sealed record ListedState(string Name, KeyValueEntry Entry);

/// <summary>Reads the states of single grains, with the permissions of the console's visitor.</summary>
internal sealed class VisitorStates(DataReader reader, KeyspaceDescriptor keyspace, ApplicationKeys keys, CancellationToken stop)
{
    private const int MaxStatesOfGrain = 100;

    /// <summary>The grain's first states. If it has more, the list also includes the wanted one.</summary>
    public async Task<List<ListedState>> ListAsync(string tag, string? wanted = null)
    {
        var states = new List<ListedState>();
        await foreach (var entry in new VisitorKeyspace(reader, keyspace).ListAsync($"{keys.AllStates}{tag}/", null, stop))
        {
            if (StateKey.Parse(keys, entry.Key.Span) is { } key && (states.Count < MaxStatesOfGrain || key.Name == wanted))
            {
                states.Add(new(key.Name, entry));
                wanted = key.Name == wanted ? null : wanted;
            }

            if (states.Count >= MaxStatesOfGrain && wanted is null)
            {
                break;
            }
        }

        return states;
    }

    /// <summary>Null if the state was cleared after it was listed.</summary>
    /// <exception cref="OrleansException">The state has an unknown format, or is damaged.</exception>
    public async Task<GrainState?> ReadAsync(ListedState state)
    {
        if (await reader.GetAsync(keyspace, state.Entry.Key, stop) is not { } entry)
        {
            return null;
        }

        var stored = LargeState.In(entry) is { } large ? await ReadPartsAsync(entry, large) : StoredValue.ContentOf(entry);
        var (format, content) = StateContent.Of(stored);
        return new(ShownBytes.Of(Encoding.UTF8.GetBytes(state.Name)), format, content, entry);
    }

    private async Task<ReadOnlyMemory<byte>> ReadPartsAsync(KeyValueEntry entry, LargeState large)
    {
        var content = new byte[large.Bytes];
        foreach (var (key, range) in large.Parts(StoredValue.KeyOf(entry)))
        {
            if (await reader.GetAsync(keyspace, Encoding.UTF8.GetBytes(key), stop) is not { } part
                || !part.Value.TryCopyTo(content.AsMemory(range)))
            {
                throw await ExplainAsync(entry);
            }
        }

        return large.Matches(content) ? content : throw await ExplainAsync(entry);
    }

    // A write deletes the former parts. The page repeats a request that is refused as busy.
    private async Task<Exception> ExplainAsync(KeyValueEntry entry) =>
        (await reader.GetAsync(keyspace, entry.Key, stop))?.ModifyRevision == entry.ModifyRevision
            ? new OrleansException($"a part of the state '{StoredValue.KeyOf(entry)}' is missing or was changed")
            : DataProblemException.Busy("the grain has written its state while it was being read");
}
