using MultiDc.StateCorpus.Cases;
using MultiDc.StateCorpus.Running;

namespace MultiDc.StateCorpus.Judging;

/// <summary>The ways in which today's code can fail a case. README.md explains them.</summary>
internal enum Fault { SilentLoss, Refused, BadRefusal, Regression, Upgrade, Downgrade, FormatSwitch, Rewrite, Mutated, Superlinear }

internal sealed record Violation(Fault Fault, Party Party, string Detail);

/// <summary>Judges the results of one case. It sees only the text of the observations.</summary>
internal sealed class Rules(Case one, IEnumerable<Written> writes, IEnumerable<Read> reads)
{
    private const int MaxMessageLength = 400;

    // Background compilation and garbage collection can distort shorter times.
    private static readonly TimeSpan Noise = TimeSpan.FromSeconds(1);

    public IEnumerable<Violation> Check() => writes.SelectMany(write => write.Writer.IsToday ? CheckToday(write) : CheckRelease(write))
        .Where(violation => !IsIntendedRefusal(violation));

    /// <summary>Compares the allocations and processor time of two sizes. Elapsed time would depend on the machine's load.</summary>
    public IEnumerable<Violation> CheckGrowth(IEnumerable<Written> smaller) =>
        from large in writes
        join small in smaller on large.Writer equals small.Writer
        let timeGrowth = large.ProcessorTime > Noise ? large.ProcessorTime / small.ProcessorTime : 0
        let growth = Math.Max(large.AllocatedBytes / small.AllocatedBytes, timeGrowth)
        where growth >= 2 * LargeCases.Growth
        select new Violation(Fault.Superlinear, large.Writer, $"{LargeCases.Growth} times the items cost {growth:F0} times as much");

    private static string Describe(Read read) => read.Observed is null ? $"threw {read.Failure}" : $"read <{read.Observed}>";

    // A read is worse if it throws where the baseline did not, or if it loses a fact that the baseline preserved.
    private static bool IsWorse(Read read, Read baseline, string expected)
    {
        if (read.Observed is null)
        {
            return baseline.Observed is not null;
        }

        return FactsOf(expected).Intersect(FactsOf(baseline.Observed)).Except(FactsOf(read.Observed)).Any();
    }

    private static IEnumerable<(int Index, string Item)> FactsOf(string? observed) => (observed?.Split(" | ") ?? []).Index();

    private IEnumerable<Violation> CheckToday(Written write)
    {
        if (write.Afterwards != write.Expected)
        {
            yield return new(Fault.Mutated, write.Writer, $"the write changed <{write.Expected}> to <{write.Afterwards}>");
        }

        foreach (var violation in write.Failure is null ? CheckAccepted(write) : CheckRefused(write, write.Failure))
        {
            yield return violation;
        }
    }

    private IEnumerable<Violation> CheckAccepted(Written write)
    {
        var own = Find(write.Writer, write.Writer);
        var mayDiffer = (one.MayDiffer || one.MayDifferAsValue) && write.Writer.Setup.Format == StoredAs.Value;
        if (own.Observed is null || (own.Observed != write.Expected && !mayDiffer))
        {
            yield return new(Fault.SilentLoss, write.Writer, $"wrote <{write.Expected}>, {Describe(own)}");
        }
        else if (own.Failure is not null)
        {
            yield return new(Fault.Rewrite, write.Writer, own.Failure.ToString());
        }

        foreach (var read in ReadsByToday(write).Where(read => IsWorse(read, own, write.Expected)))
        {
            yield return new(Fault.FormatSwitch, write.Writer, $"wrote <{write.Expected}>, the other format {Describe(read)}");
        }
    }

    private IEnumerable<Violation> CheckRefused(Written write, Failure failure)
    {
        var format = write.Writer.Setup.Format;
        if (!one.MayBeRefused(format))
        {
            yield return new(Fault.Refused, write.Writer, failure.ToString());
        }
        else if (write.Stored.Count > 0)
        {
            yield return new(Fault.BadRefusal, write.Writer, "the refused write stored data");
        }
        else if (!IsRefusal(failure, format))
        {
            yield return new(Fault.BadRefusal, write.Writer, $"unexpected {failure}");
        }
        else if (format != StoredAs.Value && failure.Message.Length > MaxMessageLength)
        {
            yield return new(Fault.BadRefusal, write.Writer, $"longer than {MaxMessageLength} characters: {failure.Message}");
        }
        else if (format == StoredAs.Json && !failure.Message.Contains(one.RefusableMember!, StringComparison.OrdinalIgnoreCase))
        {
            yield return new(Fault.BadRefusal, write.Writer, $"does not name {one.RefusableMember}: {failure.Message}");
        }
    }

    // A put passes on the exceptions of System.Text.Json and of the value's getters, and released programs may catch those.
    private static bool IsRefusal(Failure failure, StoredAs format) =>
        format == StoredAs.Value || failure.Type == "MultiDcRejectedException";

    private IEnumerable<Violation> CheckRelease(Written write)
    {
        if (write.Failure is not null)
        {
            yield break;
        }

        var release = write.Writer;
        var baseline = Find(release, release);
        var worked = baseline.Observed == write.Expected;
        foreach (var read in ReadsByToday(write))
        {
            if (IsWorse(read, baseline, write.Expected))
            {
                yield return new(Fault.Upgrade, release, $"the release {Describe(baseline)}, today {Describe(read)}");
            }
            else if (worked && read.Failure is not null)
            {
                yield return new(Fault.Rewrite, release, read.Failure.ToString());
            }
        }

        var today = release with { Version = RunOptions.Today };
        if (writes.Single(other => other.Writer == today).Failure is { } failure)
        {
            if (worked && !(one.HasUnstorablePart && release.Setup.Format != StoredAs.Value))
            {
                yield return new(Fault.Regression, release, $"today threw {failure}");
            }

            yield break;
        }

        var own = Find(today, today);
        if (IsWorse(own, baseline, write.Expected))
        {
            yield return new(Fault.Regression, release, $"the release {Describe(baseline)}, today {Describe(own)}");
        }

        // Only the previous release reads today's data, and only in a run that has its program.
        var downgraded = reads.SingleOrDefault(read => read.Writer == today && read.Reader == release);
        var mustDowngrade = !one.CannotDowngradeIn.Contains(release.Setup.Format);
        if (downgraded is not null && mustDowngrade && IsWorse(downgraded, baseline, write.Expected))
        {
            yield return new(Fault.Downgrade, release, $"from its own data it {Describe(baseline)}, from today's {Describe(downgraded)}");
        }
    }

    private bool IsIntendedRefusal(Violation violation) =>
        violation is { Fault: Fault.Regression, Party.Setup.Format: StoredAs.Value } && UnstorableValues.Contains(one.Name)
        && writes.Single(write => write.Writer == violation.Party with { Version = RunOptions.Today }).Failure is not null;

    private IEnumerable<Read> ReadsByToday(Written write) => reads.Where(read => read.Writer == write.Writer && read.Reader.IsToday);

    private Read Find(Party writer, Party reader) => reads.Single(read => read.Writer == writer && read.Reader == reader);
}
