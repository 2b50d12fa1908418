using System.Text;
using MultiDc.StateCorpus.Cases;
using MultiDc.StateCorpus.Running;

namespace MultiDc.StateCorpus.Judging;

/// <summary>Prints one line for each violation, followed by the totals of each version and setup.</summary>
internal sealed class Report(List<Case> cases, List<Written> writes, List<Read> reads)
{
    private readonly ILookup<string, Written> writesByCase = writes.ToLookup(static write => write.Case);
    private readonly ILookup<string, Read> readsByCase = reads.ToLookup(static read => read.Case);

    /// <summary>Returns true if at least one case ran and all rules hold.</summary>
    public bool Print(bool verbose)
    {
        var failed = 0;
        foreach (var one in cases)
        {
            if (verbose)
            {
                PrintDetails(one);
            }

            var rules = new Rules(one, writesByCase[one.Name], readsByCase[one.Name]);
            var violations = rules.Check().Concat(rules.CheckGrowth(writesByCase[one.SmallerCase ?? ""])).Distinct().ToList();
            failed += violations.Count > 0 ? 1 : 0;
            foreach (var same in violations.GroupBy(static found => (found.Fault, found.Detail), static found => found.Party))
            {
                Console.WriteLine($"{same.Key.Fault} {one.Name} [{string.Join(", ", same)}]: {same.Key.Detail}");
            }
        }

        foreach (var party in writes.GroupBy(static write => write.Writer))
        {
            var refused = party.Count(static write => write.Failure is not null);
            var preserved = party.Count(write => ReadsOf(write).Any(read => read.Reader == party.Key && read.Observed == write.Expected));
            Console.WriteLine($"{party.Key}: {preserved} preserved, {refused} refused, {party.Count() - preserved - refused} different");
        }

        Console.WriteLine($"{failed} of {cases.Count} cases failed.");
        return failed == 0 && writes.Count > 0;
    }

    private IEnumerable<Read> ReadsOf(Written write) => readsByCase[write.Case].Where(read => read.Writer == write.Writer);

    private void PrintDetails(Case one)
    {
        foreach (var write in writesByCase[one.Name])
        {
            var stored = Escape(string.Concat(write.Stored.Values.Select(Encoding.UTF8.GetString)));
            Console.WriteLine($"  {one.Name}: {write.Writer} wrote <{write.Expected}> {stored}{write.Failure}");
            foreach (var read in ReadsOf(write))
            {
                Console.WriteLine($"    {read.Reader} read <{read.Observed}> {read.Failure}");
            }
        }
    }
}
