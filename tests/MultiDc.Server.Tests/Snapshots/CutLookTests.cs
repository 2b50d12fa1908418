using System.Text;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Tests.Snapshots;

/// <summary>A look at the prefix <c>in/</c>, whose last change was at revision 3. Other keys have changed up to revision 5,000.</summary>
public sealed class CutLookTests
{
    private const ulong Last = 5_000;

    private readonly ChangeHistory history = new();
    private readonly OpenTransactions open = new();

    public CutLookTests()
    {
        for (var revision = 1UL; revision <= Last; revision++)
        {
            var key = Encoding.UTF8.GetBytes(revision == 3 ? "in/a" : "out/a");
            history.Add([new(new(revision), key, key, new(1), 1, null)], new(revision));
        }
    }

    [Fact]
    public void Only_changes_under_the_prefix_count()
    {
        Assert.Equal(3UL, UnchangedSince("in/", lookedAt: 3));
        Assert.Equal(Last, UnchangedSince("in/", lookedAt: 2));
        Assert.Equal(Last, UnchangedSince("in/", lookedAt: null));
        Assert.Equal(Last, UnchangedSince("", lookedAt: 3));
    }

    [Fact]
    public void Revisions_that_the_history_lacks_count_as_changes()
    {
        Assert.Equal(Last + 1, UnchangedSince("in/", lookedAt: 3, lastChange: Last + 1));
        history.Evict(history.Bytes / 2);
        Assert.Equal(Last, UnchangedSince("in/", lookedAt: 3));
    }

    [Fact]
    public void Only_intents_under_the_prefix_count()
    {
        Assert.True(open.TryAdd(new(new(1, 1, 1), new(Last), BatchOperation.Of(null, [Do.Put("out/b", "1")]))));
        Assert.Equal(3UL, UnchangedSince("in/", lookedAt: 3));
        Assert.Null(UnchangedSince("out/", lookedAt: Last));
        Assert.Null(UnchangedSince("", lookedAt: Last));
    }

    private ulong? UnchangedSince(string prefix, ulong? lookedAt, ulong lastChange = Last)
    {
        var request = new ScanRequest(Encoding.UTF8.GetBytes(prefix), null, 1, default)
        {
            Cut = CutStep.Look,
            LookedAt = lookedAt is { } revision ? new(revision) : null,
        };
        return CutLook.Answer(request, new(lastChange), open, new(lastChange), history).UnchangedSince?.Value;
    }
}
