using MultiDc.Client;

namespace MultiDc.AspNetCore.Caching;

/// <summary>
/// Lets the readers of an entry share one slide, which rewrites the entry. A reader's answer can come after the slide has ended, and
/// still have the former revision. So a slide is remembered until the entry's last reader leaves.
/// </summary>
internal sealed class EntryReaders
{
    private readonly Lock gate = new();
    private readonly Dictionary<string, Group> groups = [];

    /// <summary>Call it before the read, and <see cref="Leave"/> after the slide.</summary>
    public void Enter(string key)
    {
        lock (gate)
        {
            (groups.TryGetValue(key, out var group) ? group : groups[key] = new()).Readers++;
        }
    }

    public void Leave(string key)
    {
        lock (gate)
        {
            if (--groups[key].Readers == 0)
            {
                groups.Remove(key);
            }
        }
    }

    /// <summary>Runs the slide, unless another reader has begun one that has not failed. Returns its failure, or null.</summary>
    public Task<MultiDcException?> SlideAsync(string key, Revision read, Func<Task<MultiDcException?>> slide)
    {
        Lazy<Task<MultiDcException?>> shared;
        lock (gate)
        {
            var group = groups[key];
            if (group.Slide is null || read.Value > group.Read.Value || (group.Slide.IsValueCreated && HasFailed(group.Slide.Value)))
            {
                (group.Read, group.Slide) = (read, new(slide));
            }

            shared = group.Slide;
        }

        // It copies the entry, and readers of other keys must not wait for that.
        return shared.Value;
    }

    private static bool HasFailed(Task<MultiDcException?> slide) =>
        slide.IsCompletedSuccessfully ? slide.Result is not null : slide.IsCompleted;

    private sealed class Group
    {
        public int Readers { get; set; }

        public Revision Read { get; set; }

        public Lazy<Task<MultiDcException?>>? Slide { get; set; }
    }
}
