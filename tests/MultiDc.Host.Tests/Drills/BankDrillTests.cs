using MultiDc.Linearizability;
using MultiDc.Trials.Drills;
using MultiDc.Trials.Drills.Bank;

namespace MultiDc.Host.Tests.Drills;

/// <summary>What the bank drill makes of notes and sums, with faults planted in them.</summary>
public sealed class BankDrillTests
{
    private static readonly BankNote Killed = new(900, BankWork.Lists, 100, 900) { Steps = [new("a", 1), new("b", 2)] };

    [Fact]
    public void What_a_killed_client_began_may_have_happened_or_not_but_not_by_half()
    {
        Assert.True(Report([Killed, Done(BankWork.Lists, 910, new("a", Read: [1]), new("b", Read: [2]))]).IsKept);
        Assert.True(Report([Killed, Done(BankWork.Lists, 910, new("a", Read: []), new("b", Read: []))]).IsKept);
        var half = Report([Killed, Done(BankWork.Lists, 910, new("a", Read: [1]), new("b", Read: []))]);
        Assert.StartsWith("G-single", Assert.Single(half.Problems()), StringComparison.Ordinal);
    }

    [Fact]
    public void A_plain_get_that_sees_a_failed_attempt_is_a_violation()
    {
        var failed = Killed with { End = 901, Result = OperationResult.Fail };
        var report = Report([failed, Done(BankWork.Plain, 910, new BankStep("a", Read: [1]))]);
        Assert.StartsWith("G1a", Assert.Single(report.Problems()), StringComparison.Ordinal);
    }

    [Fact]
    public void Another_sum_anywhere_and_a_held_key_are_violations()
    {
        Assert.Equal(
            ["the sum is 5 in the audit at 2.000 s, and not 24000"],
            Report([Done(BankWork.Audit, 2_000_000_000) with { Sum = 5 }]).Problems());
        Assert.Equal(["the sum is 7 in backup 3, and not 24000"], Report(backups: [24_000, null, 7]).Problems());
        Assert.Equal(["the sum is 24001 at the end, and not 24000"], Report(surplus: 1).Problems());
        Assert.Equal(["client 100 has failed: no number"], Report([Done(BankWork.Audit, 5) with { Failure = "no number" }]).Problems());
        Assert.Equal(["1 keys stay held, such as list/0/1"], Report(held: ["list/0/1"]).Problems());
    }

    [Fact]
    public void On_hot_accounts_each_client_must_make_a_transfer()
    {
        Assert.Equal(2, BankOptions.AccountsOf(isHot: true).DistinctBy(static key => Pauses.ShardOf(key, BankOptions.Shards)).Count());
        Assert.True(Report(isHot: true).IsKept);
        Assert.Equal(["client 16 made no transfer"], Report(isHot: true, spoil: static note => note.Client == 16).Problems());
        Assert.True(Report(spoil: static note => note.Client == 6).IsKept);
    }

    [Fact]
    public void Too_little_of_any_work_or_too_few_backups_prove_nothing()
    {
        BankReport[] weak =
        [
            .. Enum.GetValues<BankWork>().Select(static work => Report(spoil: note => note.Work == work)),
            Report(backups: [24_000, null]),
            Report(backups: [24_000, null, 24_000]),
            Report(surplus: null),
        ];
        Assert.All(weak, static report => Assert.Equal((false, 0), (report.IsKept, report.Problems().Count)));
    }

    [Fact]
    public void A_journal_that_is_cut_anywhere_has_the_last_whole_note_of_each_id()
    {
        var file = Path.GetTempFileName();
        try
        {
            using var journal = new BankJournal(file);
            journal.Add(Killed);
            var begun = new FileInfo(file).Length;
            journal.Add(Killed with { End = 901, Result = OperationResult.Ok });
            Assert.Equal(OperationResult.Ok, Assert.Single(BankJournal.Read(file)).Result);
            journal.Dispose();

            var whole = File.ReadAllBytes(file);
            for (var length = 0; length < whole.Length; length++)
            {
                File.WriteAllBytes(file, whole[..length]);
                var notes = BankJournal.Read(file).ToArray();
                Assert.Equal(length < begun ? [] : Killed.Steps, notes.SelectMany(static note => note.Steps));
                Assert.All(notes, static note => Assert.Equal((OperationResult.Unknown, (long?)null), (note.Result, note.End)));
            }
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>A report of 16 successes of each work, unless they are spoilt, and of further notes.</summary>
    internal static BankReport Report(
        BankNote[]? more = null, long?[]? backups = null, string[]? held = null, long? surplus = 0, bool isHot = false,
        Func<BankNote, bool>? spoil = null)
    {
        var options = new BankOptions(Rounds: 1, TimeSpan.FromSeconds(1), isHot, Seed: 1);
        var notes = Enum.GetValues<BankWork>()
            .SelectMany(work => Enumerable.Range(0, 16).Select(at =>
                Done(work, at) with { Client = 1 + (at % options.Tellers), Sum = work == BankWork.Audit ? options.Sum : null }))
            .Select(note => spoil?.Invoke(note) == true ? note with { Result = OperationResult.Unknown } : note);
        return new(options, [.. notes, .. more ?? [Killed]])
        {
            Faults = ["kill -9 of all of dc1"],
            Kills = 1,
            Backups = backups ?? [options.Sum, options.Sum],
            LastSum = options.Sum + surplus,
            Held = held ?? [],
        };
    }

    private static BankNote Done(BankWork work, long at, params BankStep[] steps) =>
        new(at, work, 100, at) { End = at + 1, Result = OperationResult.Ok, Steps = steps };
}
