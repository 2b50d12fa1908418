using MultiDc.Grains;
using MultiDc.Host.Doctor;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.Ring;
using static MultiDc.Host.Tests.Doctor.SampleFacts;

namespace MultiDc.Host.Tests.Doctor;

/// <summary>Advice about applications, and the production checklist.</summary>
public sealed class ApplicationTests
{
    private static readonly KeyspaceDescriptor Orders = Healthy.Ring!.Keyspaces[0] with
    {
        Purpose = KeyspacePurpose.Application, HasTransactions = true, Survives = SurvivalGoal.Datacenter,
    };

    private static readonly SiloClasses Global = new(["cart"], [], [], new Dictionary<string, ushort>()) { Streams = ["events"] };
    private static readonly ApplicationFacts Shop = new("shop", Orders) { HasData = true, View = ViewOf(Global, GlobalSettings.Default) };

    private static readonly SystemFacts Ready = WithSystems(Of(Orders), static one => one with { RefusesForeignRestores = true }) with
    {
        Applications = [Shop],
        Backups = new("/backups", Now, ["orders"], TimeSpan.FromDays(1)),
    };

    private static readonly Dictionary<string, (SystemFacts Facts, bool IsAlwaysShown)> Mistakes = new()
    {
        ["A restore would leave that state out"] =
            (With(Shop with { Keyspace = Orders with { Purpose = KeyspacePurpose.Membership } }), true),
        ["No grain class of application shop is global"] =
            (With(Shop with { View = ViewOf(Global with { Global = [], Cluster = ["cart"] }, GlobalSettings.Default) }), true),
        ["are off"] = (With(Shop with { View = ViewOf(Global, GlobalSettings.Default with { Off = ["*"] }) }), true),
        ["'eu' of application shop is drained"] =
            (With(Shop with { View = ViewOf(Global, GlobalSettings.Default with { Drained = ["eu"] }) }), true),
        ["No silo writes backups"] = (Ready with { Backups = null }, true),
        ["has the default name"] = (WithSystems(Ready, static one => one with { ClusterId = "multidc" }), false),
        ["another system's backup"] = (WithSystems(Ready, static one => one with { RefusesForeignRestores = false }), false),
        ["not required to survive"] = (Ready with { Ring = new(new(3), [], [Orders with { Survives = null }]) }, false),
    };

    public static TheoryData<string> Texts => [.. Mistakes.Keys];

    [Fact]
    public void A_complete_setup_passes() => Assert.Empty(Examination.Of(Ready with { IsProduction = true }).Findings);

    [Theory]
    [InlineData(65, false, true)]
    [InlineData(65, true, false)]
    [InlineData(2, false, false)]
    public void Follower_commits_are_suggested_between_far_datacenters(int distance, bool areOn, bool isSuggested)
    {
        var facts = Ready with
        {
            IsProduction = true,
            Ring = new(new(3), [], [Orders with { HasFollowerCommits = areOn }]),
            Datacenters =
                [.. Ready.Datacenters.Select(one => one with { Distance = TimeSpan.FromMilliseconds(one.Name == East ? 1 : distance) })],
        };

        var diagnosis = Examination.Of(facts);

        Assert.Equal(isSuggested, diagnosis.Findings.Any(static one => one.Remedy.Contains("alter orders --follower-commits on")));
        Assert.False(diagnosis.IsBad);
    }

    [Fact]
    public void Tls_without_a_mode_is_enforced()
    {
        var facts = WithSystems(Ready, static one => one with { Silos = [new("one", "Enforce", ""), new("two", "Enforce", "Require")] });

        Assert.Empty(Examination.Of(facts with { IsProduction = true }).Findings);
    }

    [Theory]
    [MemberData(nameof(Texts))]
    public void A_mistake_changes_the_exit_code_only_for_production(string text)
    {
        var (facts, isAlwaysShown) = Mistakes[text];

        var usual = Examination.Of(facts);
        var finding = Assert.Single(Examination.Of(facts with { IsProduction = true }).Findings);

        Assert.Contains(text, finding.Text);
        Assert.Equal(Severity.Warning, finding.Severity);
        Assert.Equal(isAlwaysShown ? [finding with { Severity = Severity.Note }] : [], usual.Findings);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void One_machine_passes_only_as_a_rehearsal_on_loopback_addresses(bool isOnLoopback)
    {
        var facts = Ready with
        {
            IsProduction = true,
            IsOnLoopback = isOnLoopback,
            Silos = [.. Ready.Silos.Select(static silo => silo with { Usage = silo.Usage with { Machine = "one" } })],
        };

        Assert.Equal(!isOnLoopback, Examination.Of(facts).IsBad);
    }

    private static SystemFacts With(ApplicationFacts application) => Ready with { Applications = [application] };

    private static SystemFacts WithSystems(SystemFacts facts, Func<SystemDescription, SystemDescription> change) =>
        facts with { Datacenters = [.. facts.Datacenters.Select(one => one with { System = change(one.System!) })] };

    private static ApplicationView ViewOf(SiloClasses classes, GlobalSettings settings)
    {
        string[] clusters = ["eu", "us"];
        return new(
            settings, 1, [.. clusters.Select(static name => new SiloRecord(name, name, name, name, name))],
            clusters.ToDictionary(static name => name, _ => new SiloReport(1, 0, null) { Classes = classes }));
    }
}
