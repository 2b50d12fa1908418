using System.Runtime.CompilerServices;
using Orleans.Core;

namespace MultiDc.OrleansProviders;

/// <summary>Writes a grain's state atomically with deadlines and stream events.</summary>
public static class StateWriteExtensions
{
    /// <summary>
    /// Changes a grain's state, and writes it atomically with deadlines and stream events. If the change or the write fails, the grain is
    /// deactivated, so that the next call sees what is stored.
    /// </summary>
    /// <param name="storage">The state to write.</param>
    /// <param name="change">Changes the state in memory. It runs only if all effects are accepted, and must not be asynchronous.</param>
    /// <param name="effects">The deadlines to set, cancel or finish, and the events to publish.</param>
    /// <exception cref="ArgumentException">The change is asynchronous, or there are too many deadlines. Nothing has changed.</exception>
    /// <exception cref="InvalidOperationException">
    /// The grain or its storage cannot have deadlines, or a finished deadline is no longer current. Nothing has changed.
    /// </exception>
    public static Task WriteStateAsync(this IStorage storage, Action change, params IEnumerable<WriteEffect> effects)
    {
        ArgumentNullException.ThrowIfNull(storage);
        ArgumentNullException.ThrowIfNull(change);
        ArgumentNullException.ThrowIfNull(effects);
        if (change.Method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false))
        {
            throw new ArgumentException("The change must not be async, because the write would not wait for it.", nameof(change));
        }

        return RunAsync(storage, ChangeAndWrite, [.. effects], clears: false);

        Task ChangeAndWrite()
        {
            change();
            return storage.WriteStateAsync();
        }
    }

    /// <summary>Clears a grain's state atomically with deadlines and stream events. Deadlines that it does not name stay.</summary>
    /// <param name="storage">The state to clear.</param>
    /// <param name="effects">The deadlines to set, cancel or finish, and the events to publish.</param>
    /// <exception cref="ArgumentException">There are too many deadlines. Nothing has changed.</exception>
    /// <exception cref="InvalidOperationException">
    /// The grain or its storage cannot have deadlines, or a finished deadline is no longer current. Nothing has changed.
    /// </exception>
    public static Task ClearStateAsync(this IStorage storage, params IEnumerable<WriteEffect> effects)
    {
        ArgumentNullException.ThrowIfNull(storage);
        ArgumentNullException.ThrowIfNull(effects);
        return RunAsync(storage, storage.ClearStateAsync, [.. effects], clears: true);
    }

    private static async Task RunAsync(IStorage storage, Func<Task> write, WriteEffect[] effects, bool clears)
    {
        if (Array.Exists(effects, static one => one is null))
        {
            throw new ArgumentException("A deadline or an event is null.", nameof(effects));
        }

        // Events can still be refused when the write begins, so they wrap the deadlines.
        foreach (var ofOneClass in effects.GroupBy(static one => one is Deadline).OrderByDescending(static group => group.Key))
        {
            write = ofOneClass.First().AddTo(write, [.. ofOneClass], storage, clears);
        }

        await write();
    }
}
