using System.Collections.Concurrent;
using System.Text.Json;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.Tests.Moving;

/// <summary>A storage that applications write themselves. Orleans runs well with each of its habits.</summary>
internal sealed class HomemadeStorage(string habits = "flag etag") : IGrainStorage
{
    private readonly ConcurrentDictionary<(string, GrainId), string?> rows = new();

    public void Put<T>(string name, GrainId grain, T state) => rows[(name, grain)] = JsonSerializer.Serialize(state);

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        grainState.ETag = rows.TryGetValue((stateName, grainId), out var json) && Has("etag") ? "1" : null;
        if (Has("flag") || Has("false"))
        {
            grainState.RecordExists = json is not null && Has("flag");
        }

        if (json is null)
        {
            grainState.State = Has("new") ? Activator.CreateInstance<T>() : Has("null") ? default! : grainState.State;
        }
        else if (Has("fills"))
        {
            Newtonsoft.Json.JsonConvert.PopulateObject(json, grainState.State!);
        }
        else
        {
            grainState.State = JsonSerializer.Deserialize<T>(json)!;
        }

        return Task.CompletedTask;
    }

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        throw new InvalidOperationException("The former storage is only read.");

    // Like Orleans' Redis storage, it keeps an empty row.
    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        Task.FromResult(rows[(stateName, grainId)] = null);

    private bool Has(string habit) => habits.Split(' ').Contains(habit);
}
