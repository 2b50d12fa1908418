using System.Collections.Concurrent;
using Orleans.Concurrency;

namespace MultiDc.Deadlines.Tests.Support;

/// <summary>What a test wants one grain to do, and what that grain has seen. All silos of a world share it.</summary>
public sealed class Script
{
    private int activations;

    public ConcurrentDictionary<Guid, Func<GrainStates, Task>> Calls { get; } = new();

    /// <summary>By default, it appends the deadline's name to the state, exactly once.</summary>
    public Func<GrainStates, DueDeadline, Task> Handler { get; set; } = AppendAsync;

    public ConcurrentQueue<string> Runs { get; } = new();

    public int Activations => activations;

    public static Task AppendAsync(GrainStates states, DueDeadline due) =>
        states.Main.WriteStateAsync(() => states.Main.State.Add(due.Name), due.Done());

    public void CountActivation() => Interlocked.Increment(ref activations);
}

public sealed record GrainStates(IPersistentState<List<string>> Main, IPersistentState<List<string>> Other, IGrainContext Context);

public interface IScriptedGrain : IGrainWithStringKey
{
    Task CallAsync(Guid call);

    Task<string> ReadAsync();
}

public abstract class ScriptedGrain(GrainStates states, ConcurrentDictionary<string, Script> scripts) : Grain, IScriptedGrain
{
    private Script Script => scripts[this.GetPrimaryKeyString()];

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        Script.CountActivation();
        return Task.CompletedTask;
    }

    public Task CallAsync(Guid call) => Script.Calls[call](states);

    public Task<string> ReadAsync() => Task.FromResult(string.Join(' ', states.Main.State));

    public Task OnDeadlineAsync(DueDeadline deadline, CancellationToken cancellationToken)
    {
        Script.Runs.Enqueue(deadline.Name);
        return Script.Handler(states, deadline);
    }
}

public sealed class PlainGrain(
    [PersistentState("main")] IPersistentState<List<string>> main, [PersistentState("other")] IPersistentState<List<string>> other,
    IGrainContext context, ConcurrentDictionary<string, Script> scripts)
    : ScriptedGrain(new(main, other, context), scripts), IDeadlineHandler;

[Reentrant]
public sealed class InterleavedGrain(
    [PersistentState("main")] IPersistentState<List<string>> main, [PersistentState("other")] IPersistentState<List<string>> other,
    IGrainContext context, ConcurrentDictionary<string, Script> scripts)
    : ScriptedGrain(new(main, other, context), scripts), IDeadlineHandler;

/// <summary>It lacks <see cref="IDeadlineHandler"/>.</summary>
public sealed class DeafGrain(
    [PersistentState("main")] IPersistentState<List<string>> main, [PersistentState("other")] IPersistentState<List<string>> other,
    IGrainContext context, ConcurrentDictionary<string, Script> scripts)
    : ScriptedGrain(new(main, other, context), scripts);
