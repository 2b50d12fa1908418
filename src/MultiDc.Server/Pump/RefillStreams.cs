using MultiDc.Server.Basics;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// Sends snapshots to the followers that need one (dissertation §5). <see cref="Refills"/> decides when. Only the pump's own turns use this
/// class.
/// </summary>
internal sealed class RefillStreams(
    ReplicaPumpSetup setup, RaftNode node, Refills refills, PumpTurns turns, BackgroundWork background, CancellationToken stopping)
{
    private readonly ReplicaAddress self = setup.Sender.Address;
    private readonly SnapshotSender streams = new(
        setup.Transport, setup.Sender, setup.Options, setup.RefillRate, setup.Time, setup.Metrics, setup.History);

    /// <summary>Is told how far the snapshots are.</summary>
    public required CatchUpSampler CatchUps { get; init; }

    /// <summary>Begins the snapshots that are due and have room.</summary>
    /// <param name="wanted">The followers for which the node asks for a snapshot now. Null: none.</param>
    public void Begin(IReadOnlyList<ReplicaId>? wanted = null)
    {
        if (wanted is null && refills.IsEmpty)
        {
            return;
        }

        refills.Follow(node);
        foreach (var to in wanted ?? [])
        {
            refills.Want(to);
        }

        foreach (var to in refills.Due())
        {
            // The keyspaces of the system are small, and everything depends on them.
            var datacenter = setup.Members.DatacenterOf(to) ?? default;
            var isFree = Names.IsSystemKeyspace(self.Shard.Keyspace) && !Names.IsAcceptor(self.Shard.Keyspace);
            if (isFree || setup.RefillBudget.TryBeginStream(datacenter))
            {
                Send(to, new(isFree ? null : setup.RefillBudget, datacenter));
            }
        }
    }

    private void Send(ReplicaId to, StreamPlace place)
    {
        var view = OpenView(place.End);
        var request = new SnapshotRequest(node.Id, to, node.Term, node.SnapshotAt(view.Applied));
        PumpLog.SnapshotBegun(setup.Logger, self, setup.Members.PlaceOf(to), request.Snapshot.LastIncluded);
        var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var mayWait = refills.MayWait(to);
        refills.Begin(request, ending.Cancel);
        var progress = new SnapshotProgress(view.Applied);
        background.Add(StreamAsync());

        void Taken()
        {
            refills.Taken(request);
            CatchUps.BeginSnapshot(to, progress);
        }

        async Task StreamAsync()
        {
            var outcome = default(SnapshotOutcome);
            try
            {
                using (view)
                {
                    outcome = await streams.SendAsync(request, view, place, mayWait, () => turns.Continue(Taken), progress, ending.Token);
                }
            }
            catch (OperationCanceledException) when (ending.IsCancellationRequested)
            {
                // The canceller knows why.
            }
            catch (Exception exception)
            {
                // The follower is down. The node asks for another snapshot if it still needs one.
                PumpLog.SnapshotFailed(setup.Logger, self, setup.Members.PlaceOf(to), exception.Message);
            }

            place.End();
            turns.Continue(() =>
            {
                if (outcome.Awaited is { } awaited)
                {
                    refills.Wait(request, awaited, hasLog: node.LogStart <= awaited);
                }
                else if (refills.TryEnd(request, outcome.Delivered))
                {
                    node.ReportSnapshot(to, outcome.Delivered);
                }

                CatchUps.EndSnapshot(to, progress, outcome);
                ending.Dispose();
            });
        }
    }

    private IReplicaStateView OpenView(Action onFailure)
    {
        try
        {
            return setup.Storage.State.OpenView();
        }
        catch (Exception)
        {
            onFailure();
            throw;
        }
    }
}
