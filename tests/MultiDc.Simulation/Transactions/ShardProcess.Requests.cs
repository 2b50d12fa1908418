using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;
using MultiDc.Storage;

namespace MultiDc.Simulation.Transactions;

/// <summary>Serves requests in the steps of the product's <c>ClientRequests</c> and <c>OwnStateReads</c>, which need a silo.</summary>
internal sealed partial class ShardProcess
{
    private static readonly ReadRejected TooStale = new(RejectionReason.TooStale, "the state is not fresh enough");

    private HeldReads Held => transactions!.Reads;

    public async Task<OpenSessionReply> OpenSessionAsync(TimeSpan timeout)
    {
        var applied = await ProposeAsync(OpenSessionCommand.Instance, timeout);
        return new(applied.Session, applied.Result);
    }

    /// <summary>Writes. In a shared call it does not wait for transactions.</summary>
    public async Task<WriteResult> WriteAsync(WriteCommand write, bool isAlone, TimeSpan timeout)
    {
        var limit = new TimeLimit(Replica.Clock, timeout);
        var command = write with { ClockMilliseconds = KeyExpiry.IsUsedBy(write.Operation.Content) ? 0 : null };
        var result = transactions!.Screen(write.Operation) ?? (await ProposeAsync(command, timeout)).Result;
        if (!isAlone || result is not Rejected { MustWait: true })
        {
            return result;
        }

        world.Counts.HitIf(write.Operation is not BatchOperation { SpansShards: true }, TransactionEvent.WriteWaited);
        return await transactions.WaitAndWriteAsync(command, limit.Left);
    }

    public async Task<ReadResult> GetAsync(ReadOnlyMemory<byte> key, TimeSpan timeout)
    {
        var limit = new TimeLimit(Replica.Clock, timeout);
        var result = await Pump.ReadAsync(state => GetAsync(state, key, ReadLevelKind.Linearizable), static no => no, timeout);
        return await WaitIfHeldAsync(result, key, ReadLevelKind.Linearizable, limit);
    }

    public async Task<ReadResult> GetByFollowerAsync(ReadOnlyMemory<byte> key, TimeSpan timeout)
    {
        var limit = new TimeLimit(Replica.Clock, timeout);
        return IsLeader ? await GetAsync(key, timeout)
            : await freshness!.CatchUpAsync() ? (await ReadOwnAsync(key, default, ReadLevelKind.Linearizable, limit))!
            : TooStale;
    }

    public async Task<ReadResult> GetBoundedAsync(ReadOnlyMemory<byte> key, TimeSpan maxStaleness, TimeSpan timeout)
    {
        var limit = new TimeLimit(Replica.Clock, timeout);
        for (var rounds = 0; rounds < 3; rounds++)
        {
            var read = await freshness!.ReadAsync(maxStaleness, () => ReadOwnAsync(key, default, ReadLevelKind.BoundedStaleness, limit));
            if (read is not null)
            {
                return read;
            }

            await freshness.RefreshAsync();
        }

        return TooStale;
    }

    public async Task<ReadResult> GetAtLeastAsync(ReadOnlyMemory<byte> key, LogIndex atLeast, TimeSpan timeout)
    {
        var limit = new TimeLimit(Replica.Clock, timeout);
        if (Pump.Status.Applied < atLeast)
        {
            _ = freshness!.RefreshAsync();
            await Pump.WaitUntilAppliedAsync(atLeast, timeout);
        }

        return await ReadOwnAsync(key, atLeast, ReadLevelKind.Session, limit) ?? TooStale;
    }

    public async Task<ScanReply> ScanAsync(ScanRequest request)
    {
        var limit = new TimeLimit(Replica.Clock, request.Timeout);
        if (request.Cut == CutStep.Pause && IsLeader)
        {
            Pump.Pause.Begin();
        }
        else if (request.Cut == CutStep.Resume)
        {
            Pump.Pause.End();
        }

        var page = await Pump.ReadAsync(
            state => request.Cut == CutStep.None ? Held.ScanAsync(state, request) : new(Held.Look(state)),
            static no => new ScanReply([], false, no), request.Timeout);
        world.Counts.HitIf(page.Rejection is { MustWait: true }, TransactionEvent.ScanWaited);
        return page.Rejection is { MustWait: true } ? await Held.WaitAndScanAsync(request, limit.Left) : page;
    }

    private async Task<ApplyResult> ProposeAsync(KeyValueCommand command, TimeSpan timeout)
    {
        var proposing = Pump.ProposeAsync(KeyValueCommandCodec.Encode(command), timeout);
        return await new TimeLimit(Replica.Clock, timeout).WaitAsync(proposing, timeout)
            ? await proposing
            : new(new Unknown("not committed in time"));
    }

    private ValueTask<ReadResult> GetAsync(IReplicaState state, ReadOnlyMemory<byte> key, ReadLevelKind level) =>
        Held.GetAsync(state, key, null, Replica.Datacenter, level);

    // Null if the state is older.
    private async Task<ReadResult?> ReadOwnAsync(ReadOnlyMemory<byte> key, LogIndex atLeast, ReadLevelKind level, TimeLimit limit) =>
        await Pump.ReadOwnStateAsync<ReadResult?>(
            async state => state.Applied < atLeast ? null : await GetAsync(state, key, level), static no => no) is { } result
            ? await WaitIfHeldAsync(result, key, level, limit)
            : null;

    private async Task<ReadResult> WaitIfHeldAsync(ReadResult result, ReadOnlyMemory<byte> key, ReadLevelKind level, TimeLimit limit)
    {
        world.Counts.HitIf(result is ReadRejected { MustWait: true }, TransactionEvent.GetWaited);
        return result is ReadRejected { MustWait: true }
            ? await Held.WaitAndGetAsync(key, null, Replica.Datacenter, level, limit.Left)
            : result;
    }
}
