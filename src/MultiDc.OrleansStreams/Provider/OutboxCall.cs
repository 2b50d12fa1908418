using MultiDc.OrleansStreams.Runtime;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Remembers whether one call to a grain has published events that no write has taken yet.</summary>
internal sealed class OutboxCall(IGrainContext grain)
{
    private static readonly AsyncLocal<OutboxCall?> Ambient = new();

    private readonly IGrainContext grain = grain;
    private GrainOutbox? outbox;
    private long generation;
    private bool wasRefused;

    public bool HasUnwrittenEvents => outbox?.Generation == generation;

    /// <summary>Null outside a call, for example in <c>OnActivateAsync</c>.</summary>
    public static OutboxCall? RunningIn(IGrainContext grain) => Ambient.Value is { } call && call.grain == grain ? call : null;

    /// <summary>Makes this the running call until the calling async method returns.</summary>
    public void Enter() => Ambient.Value = this;

    public void NotePublished(GrainOutbox target)
    {
        wasRefused &= HasUnwrittenEvents;
        outbox = target;
        generation = target.Generation;
    }

    /// <summary>A call that catches the refusal and returns has still published only a part of its events.</summary>
    public void NoteRefused() => wasRefused = HasUnwrittenEvents;

    public void End(bool hasFailed)
    {
        if (HasUnwrittenEvents && (hasFailed || wasRefused))
        {
            outbox!.Fail();
        }
    }
}
