using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// A chunk of a snapshot at its receiver, until it is taken or refused. Calls that arrive together are handed over by Orleans in any order,
/// mostly the last one first.
/// </summary>
/// <param name="snapshot">The snapshot.</param>
/// <param name="chunk">The chunk.</param>
/// <param name="take">Takes it on the pump's turn, or keeps it for a later one.</param>
internal sealed class ChunkArrival(SnapshotRequest snapshot, SnapshotChunk chunk, Func<ChunkArrival, ValueTask> take) : PumpRequest, ITurn
{
    private readonly TaskCompletionSource<SnapshotChunkReply> reply = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public SnapshotRequest Snapshot => snapshot;

    public SnapshotChunk Chunk => chunk;

    /// <summary>The answer to its sender.</summary>
    public Task<SnapshotChunkReply> Reply => reply.Task;

    public bool EndsRound => true;

    public async ValueTask RunAsync()
    {
        try
        {
            await take(this);
        }
        catch (Exception)
        {
            // It ends the pump, which no longer knows of this chunk.
            Answer(new(false));
            throw;
        }
    }

    public void Answer(SnapshotChunkReply answer) => reply.TrySetResult(answer);

    public override void Abandon(PumpStop stop) => Answer(new(false));
}
