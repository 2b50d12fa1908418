using System.Text;

namespace MultiDc.Deadlines.Tests.Support;

/// <summary>A new grain of a world, which the cluster eu calls. It spells its keys itself, so that it does not trust the product.</summary>
public sealed class TestGrain(World world, string type = "plain", string home = "us")
{
    private readonly string key = $"{home}-{Guid.NewGuid():N}";

    public Script Script => world.Scripts.GetOrAdd(key, static _ => new());

    public GrainId Id => GrainId.Create(type, key);

    public string Tag => $"{{{type}/{key}}}";

    public string StatePrefix => $"app/state/{Tag}/";

    private IScriptedGrain Reference => world["eu"].GetRequiredService<IGrainFactory>().GetGrain<IScriptedGrain>(Id);

    public Task CallAsync(Func<GrainStates, Task> call)
    {
        var id = Guid.NewGuid();
        Script.Calls[id] = call;
        return Reference.CallAsync(id);
    }

    /// <summary>Appends an item to the state, in one write with the effects.</summary>
    public Task WriteAsync(string item, params WriteEffect[] effects) =>
        CallAsync(states => states.Main.WriteStateAsync(() => states.Main.State.Add(item), effects));

    public Task<string> ReadAsync() => Reference.ReadAsync();

    public async Task DeactivateAsync()
    {
        var deactivated = Task.CompletedTask;
        await CallAsync(states =>
        {
            deactivated = states.Context.Deactivated;
            states.Context.Deactivate(new(DeactivationReasonCode.ApplicationRequested, "the test asks for it"));
            return Task.CompletedTask;
        });
        await deactivated;
    }

    /// <summary>The area of each of its deadlines and marks, such as "deadlines due".</summary>
    public async Task<string> ListKeysAsync()
    {
        var keys = await world.Keyspace.ScanAsync("app/d").Select(static entry => Encoding.UTF8.GetString(entry.Key.Span)).ToListAsync();
        return string.Join(' ', keys.Where(one => one.Contains(Tag, StringComparison.Ordinal)).Select(static one => one.Split('/')[1]));
    }

    public Task UntilSettledAsync() => world.UntilAsync(async () => await ListKeysAsync() == "");
}
