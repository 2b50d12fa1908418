using System.Globalization;
using Orleans.Storage;

namespace MultiDc.Comparison.Etcd;

/// <summary>Keeps each state as Orleans' JSON in one key, and writes it on condition of its revision.</summary>
internal sealed class EtcdGrainStorage(EtcdClient etcd, IGrainStorageSerializer serializer) : IGrainStorage
{
    public async Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        var stored = await etcd.GetAsync($"{stateName}/{grainId}");
        grainState.State = stored is null ? Activator.CreateInstance<T>() : serializer.Deserialize<T>(new(stored.Value.Memory));
        Note(grainState, stored?.ModRevision ?? 0);
    }

    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        Note(grainState, await etcd.PutIfAsync($"{stateName}/{grainId}", RevisionOf(grainState), serializer.Serialize(grainState.State)));

    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        await etcd.DeleteIfAsync($"{stateName}/{grainId}", RevisionOf(grainState));
        await ReadStateAsync(stateName, grainId, grainState);
    }

    private static long RevisionOf<T>(IGrainState<T> state) => long.Parse(state.ETag ?? "0", CultureInfo.InvariantCulture);

    private static void Note<T>(IGrainState<T> state, long revision)
    {
        state.ETag = $"{revision}";
        state.RecordExists = revision != 0;
    }
}
