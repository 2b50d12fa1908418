using MultiDc.StateCorpus.Cases;
using MultiDc.StateCorpus.Judging;
using MultiDc.StateCorpus.Running;

namespace MultiDc.StateCorpus.Tests;

/// <summary>Gives the rules wrong results, which a correct product never does.</summary>
public sealed class RulesTests
{
    private const string Right = "a | b";

    private static readonly Party Today = new(RunOptions.Today, new(StoredAs.Json, SiloTypes.Default));
    private static readonly Party Binary = new(RunOptions.Today, new(StoredAs.Binary, SiloTypes.Default));
    private static readonly Party Old = Today with { Version = "0.4.0" };

    private readonly Case one = new Case<string>("case", static _ => Right, static text => text);

    [Theory]
    [InlineData(Right, Right, Right, Right, "")]
    [InlineData("a | x", Right, Right, Right, "SilentLoss Regression")]
    [InlineData(null, null, null, null, "SilentLoss")]
    [InlineData(Right, Right, "a | x", Right, "Upgrade")]
    [InlineData(Right, "a | x", "a | y", "x | b", "Downgrade")]
    [InlineData(Right, "x | x", "x | x", null, "Downgrade")]
    public void Reads_are_compared_with_the_original_and_the_release(string? today, string? old, string? up, string? down, string faults)
    {
        Read[] reads = [ReadOf(Today, Today, today), ReadOf(Old, Old, old), ReadOf(Old, Today, up), ReadOf(Today, Old, down)];
        Assert.Equal(faults, Judge([WriteBy(Today), WriteBy(Old)], reads));
    }

    [Theory]
    [InlineData("Total", "lost", "")]
    [InlineData(null, "lost", "Refused")]
    [InlineData("Count", "lost", "BadRefusal")]
    [InlineData("Total", Right, "Regression")]
    public void A_refusal_needs_permission_a_member_and_a_loss_in_the_release(string? refusable, string old, string faults)
    {
        one.RefusableMember = refusable;
        var refused = WriteBy(Today) with { Failure = new("MultiDcRejectedException", "State.Total would change.") };
        Assert.Equal(faults, Judge([refused, WriteBy(Old)], [ReadOf(Old, Old, old), ReadOf(Old, Today, old)]));
    }

    [Fact]
    public void The_other_format_must_read_the_state() =>
        Assert.Equal("FormatSwitch", Judge([WriteBy(Binary)], [ReadOf(Binary, Binary, Right), ReadOf(Binary, Today, null)]));

    [Fact]
    public void A_write_must_not_change_the_state() =>
        Assert.Equal("Mutated", Judge([WriteBy(Today) with { Afterwards = "x" }], [ReadOf(Today, Today, Right)]));

    [Fact]
    public void A_state_that_was_read_must_be_writable() =>
        Assert.Equal("Rewrite", Judge([WriteBy(Today)], [ReadOf(Today, Today, Right) with { Failure = new("Exception", "") }]));

    private static Written WriteBy(Party writer) => new("case", writer, Right, Right);

    private static Read ReadOf(Party writer, Party reader, string? observed) => new("case", writer, reader, observed);

    private string Judge(Written[] writes, Read[] reads) =>
        string.Join(' ', new Rules(one, writes, reads).Check().Select(static violation => violation.Fault));
}
