using MultiDc.Linearizability;

namespace MultiDc.Simulation.Snapshots;

/// <summary>Checks that scans show whole transactions, from the numbers that the clients have appended to lists.</summary>
internal sealed class ScanLedger(SnapshotWorld world)
{
    private readonly List<Dictionary<string, long[]>> scans = [];

    /// <summary>Remembers the lists that a scan has covered, including the absent ones.</summary>
    public void Note(Dictionary<string, long[]> lists) => scans.Add(lists);

    /// <summary>Call it when all transactions are in the history.</summary>
    public void Check()
    {
        foreach (var lists in scans)
        {
            foreach (var transaction in world.History)
            {
                var appends = transaction.Steps.OfType<ListAppend>().Where(append => lists.ContainsKey(append.Key))
                    .ToLookup(append => lists[append.Key].Contains(append.Number));
                if (appends.Count == 2)
                {
                    world.Violations.Report("WholeTransactions", $"a scan has {appends[true].First()}, but lacks {appends[false].First()}");
                }
            }
        }
    }
}
