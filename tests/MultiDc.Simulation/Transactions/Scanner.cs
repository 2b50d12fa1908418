using MultiDc.Grains;
using static MultiDc.Simulation.Transactions.TransactionText;

namespace MultiDc.Simulation.Transactions;

/// <summary>A client's scans and cuts, each checked against the ledger.</summary>
internal sealed class Scanner(TransactionWorld world, SimulatedRouter router)
{
    private const int MaxRounds = 4;

    /// <summary>Scans a shard in small pages. A page also says that the keys which it has passed are absent.</summary>
    public async Task ScanAsync(int shard, TimeSpan timeout)
    {
        var request = new ScanRequest(default, null, world.Random.PickOf(1, 3, 100), timeout) { Backwards = world.Random.OneIn(2) };
        var left = world.Ledger.Keys.Where(key => key.Shard == shard).ToList();
        if (request.Backwards)
        {
            left.Reverse();
        }

        while (left.Count > 0)
        {
            var atLeast = left.ConvertAll(static key => key.Latest);
            if (await SendAsync(shard, request) is not { } page)
            {
                return;
            }

            // Like the product's client, it takes an empty page for the end.
            var passed = page is { HasMore: true, Entries: [.., var last] } ? left.IndexOf(world.Ledger[last.Key]) + 1 : left.Count;
            foreach (var (at, key) in left.Take(passed).Index())
            {
                world.Ledger.CheckRead(key, atLeast[at], page.Entries.FirstOrDefault(entry => world.Ledger[entry.Key] == key), "a scan");
            }

            var edge = left[passed - 1].Bytes;
            request = request.Backwards ? request with { Before = edge } : request with { After = edge };
            left.RemoveRange(0, passed);
        }
    }

    /// <summary>Looks for a cut. One that the product calls exact must have the true values of the moment between its rounds.</summary>
    public async Task CutAsync(bool pauses, TimeSpan timeout)
    {
        var first = await LookAsync(pauses ? CutStep.Pause : CutStep.Look, timeout);
        for (var rounds = 1; rounds < MaxRounds; rounds++)
        {
            var values = Array.ConvertAll(world.Ledger.Keys, static key => key.Value);
            var second = await LookAsync(CutStep.Look, timeout);
            if (Cut.IsExact(first, second))
            {
                var wrong = world.Ledger.Keys.Where((key, at) => ValueOf(key.EntryAt(first[key.Shard].Revision)) != values[at]);
                if (wrong.FirstOrDefault() is { } torn)
                {
                    var cut = string.Join(' ', first.Select(static look => look.Revision));
                    world.Violations.Report("CutIsWhole", $"the cut at {cut} does not have the value that {torn} had then");
                }

                world.Counts.Hit(pauses ? TransactionEvent.CutExactAfterPause : TransactionEvent.CutExact);
                break;
            }

            world.Counts.Hit(TransactionEvent.CutNotExact);
            first = second;
        }

        // Some backups die before they resume.
        if (pauses && !world.Random.OneIn(5))
        {
            await LookAsync(CutStep.Resume, timeout);
        }
    }

    private Task<ScanReply[]> LookAsync(CutStep step, TimeSpan timeout) => Task.WhenAll(
        Enumerable.Range(0, TransactionRunPlan.Shards).Select(async shard =>
            await SendAsync(shard, new(default, null, 1, timeout) { Cut = step })
            ?? new([], false, new(RejectionReason.Unavailable, "not read in time"))));

    private Task<ScanReply?> SendAsync(int shard, ScanRequest request) =>
        router.ReadAsync(shard, $"scan ({request.Cut})", (to, left) => to.ScanAsync(request with { Timeout = left }), request.Timeout);
}
