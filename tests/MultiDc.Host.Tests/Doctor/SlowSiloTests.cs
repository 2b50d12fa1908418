using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Host.Doctor;
using MultiDc.Host.Tests.Commands;
using Orleans.Serialization;
using static MultiDc.Host.Tests.Doctor.SampleFacts;

namespace MultiDc.Host.Tests.Doctor;

/// <summary>What <c>status</c>, <c>doctor</c> and <c>keyspace alter</c> say about slow silos.</summary>
public sealed class SlowSiloTests
{
    private const string Silo = "east/silo-1";
    private const string Words = "east/silo-1 is degraded: flushes take 600 ms, and 2 ms elsewhere";

    private static readonly Degradation SlowDisk =
        new(East, Silo, SlowPart.Disk, TimeSpan.FromMilliseconds(600), TimeSpan.FromMilliseconds(2));

    private static readonly Degradation Recovering = SlowDisk with { IsRecovering = true };

    [Fact]
    public async Task Status_names_a_degraded_silo_once_and_stays_safe()
    {
        var command = Connect(Report(Healthy, SlowDisk));
        var (exitCode, output, _) = await command.RunAsync("status", "--wait", "safe");
        Assert.Equal(0, exitCode);
        Assert.Single(output.Split('\n', StringSplitOptions.TrimEntries), Words);

        using var ring = JsonDocument.Parse((await command.RunAsync("status", "--json")).Out.Split('\n')[0]);
        Assert.Equal(
            """[{"datacenter":"east","silo":"east/silo-1","state":"degraded","cause":"disk","delayMs":600,"elsewhereMs":2,"""
            + $"\"text\":\"{Words}\"}}]",
            ring.RootElement.GetProperty("slowSilos").GetRawText());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Slow_disks_are_named_if_most_datacenters_have_them(bool areMost)
    {
        const string words = "most disks are slow, so all writes are: flushes take 700 ms in east, 700 ms in north, 700 ms in west";
        var slow = new SiloHealth([], false, false) { SlowFlush = TimeSpan.FromMilliseconds(700) };
        var facts = Healthy.WithReplicas(one => areMost || one.Silo == Silo ? one with { Health = slow } : one);

        Assert.Equal(areMost, (await Connect(facts).RunAsync("status")).Out.Contains(words, StringComparison.Ordinal));
        Assert.Equal(areMost ? [words] : [], Examination.Of(facts).Findings.Select(static one => one.Text));
    }

    [Fact]
    public void The_others_speak_for_a_silo_only_if_it_does_not_answer()
    {
        var unreachable = Report(Healthy, SlowDisk).Without(East);
        Assert.Equal(Words, VerdictOf(unreachable).Reasons[0]);
        Assert.Contains(Examination.Of(unreachable).Findings, static one => one.Text == Words);

        var restarted = Report(Healthy, SlowDisk).WithReplicas(static one => one.Silo == Silo ? one with { Health = null } : one);
        Assert.Empty(VerdictOf(restarted).Slow);
    }

    [Fact]
    public void A_replaced_leader_on_a_degraded_silo_is_not_taken_for_a_second_system()
    {
        var facts = Report(Healthy.LedFrom(West), SlowDisk).WithReplicas(static one =>
            one.Replica == "multidc.ring/0@east" ? one with { Role = "Leader", Leader = East, Term = 6 } : one);
        Assert.Equal([Words, "1 replica does not follow its leader: multidc.ring/0@east"], VerdictOf(facts).Reasons);
    }

    [Fact]
    public void A_hung_store_is_critical_and_not_safe_even_without_a_verdict()
    {
        const string hung = "east/silo-1: the silo's store has not responded for at least 10 s";
        var facts = Healthy.WithReplicas(static one => one.Silo == Silo ? one with { Health = new([], false, IsStoreHung: true) } : one);
        Assert.Equal([hung], VerdictOf(facts).Reasons);
        var first = Examination.Of(facts).Findings[0];
        Assert.Equal(Severity.Critical, first.Severity);
        Assert.StartsWith(hung, first.Text);
    }

    [Theory]
    [InlineData(false, true, false)]
    [InlineData(true, true, true)]
    [InlineData(false, false, true)]
    public void With_a_witness_a_follower_is_behind_while_commits_do_not_wait_for_it(bool isRecovering, bool isAvoided, bool isSafe)
    {
        var facts = Report(Healthy.LedFrom(West), SlowDisk with { IsRecovering = isRecovering }, isAvoided)
            .WithReplicas(static one => one.Replica == "orders/0@north" ? one with { Role = "Witness" } : one);
        Assert.Equal(isSafe, VerdictOf(facts).IsSafe);
        Assert.Equal(isSafe, Examination.Of(facts).Findings.All(static one => one.Check != Check.Survival));
    }

    [Theory]
    [InlineData("Disk", false, true, "I/O limits")]
    [InlineData("Process", false, false, "CPU limit")]
    [InlineData("Process", true, true, "CPU limit")]
    [InlineData("Network", false, false, "packet loss")]
    [InlineData("Network", true, true, "packet loss")]
    public void Doctor_advises_on_each_cause_and_does_not_fail_for_a_passing_one(string cause, bool isLasting, bool isBad, string advice)
    {
        var verdict = SlowDisk with { Cause = Enum.Parse<SlowPart>(cause), IsLasting = isLasting };
        var diagnosis = Examination.Of(Report(Healthy, verdict));
        var finding = Assert.Single(diagnosis.Findings);
        Assert.StartsWith(verdict.Describe(), finding.Text);
        Assert.Contains(advice, finding.Remedy);
        Assert.Equal(isBad, diagnosis.IsBad);
    }

    [Fact]
    public void Leaders_that_avoid_a_recovering_silo_are_only_a_note()
    {
        var misplaced = Of(new("orders", 3, [East, North, West]) { PreferredLeaders = [East] }).LedFrom(West);
        Assert.True(Examination.Of(misplaced).IsBad);

        var finding = Assert.Single(Examination.Of(Report(misplaced, Recovering)).Findings);
        Assert.Equal(Severity.Note, finding.Severity);
        Assert.StartsWith("east/silo-1 is recovering: its disk was slow. It gets no leaders until", finding.Text);
    }

    [Theory]
    [InlineData("east,west", true)]
    [InlineData("west,east", false)]
    public async Task Preferring_a_recovering_silo_succeeds_with_an_explanation(string leaders, bool isExplained)
    {
        var command = Connect(Report(Healthy, Recovering));
        var (exitCode, _, error) = await command.RunAsync("keyspace", "alter", "orders", "--leaders", leaders);
        Assert.Equal(0, exitCode);
        Assert.Equal(isExplained, error.Contains("is recovering: its disk was slow. It gets no leaders", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Check", "true")]
    public void Health_is_sent_as_in_the_golden_file()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var health = new SiloHealth([Recovering with { IsLasting = true }], true, true)
        {
            SlowFlush = TimeSpan.FromSeconds(1),
            LinkProblems = [new(LinkFault.Conflict, "x")],
        };
        var sent = Convert.ToHexString(services.GetRequiredService<Serializer>().SerializeToArray(health));
        var file = Repository.PathOf("tests", "MultiDc.Host.Tests", "Doctor", "silo-health.txt");
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            File.WriteAllText(file, sent + "\n");
        }

        Assert.Equal(File.ReadAllText(file).Trim(), sent);
    }

    private static SystemFacts Report(SystemFacts facts, Degradation verdict, bool isAvoided = true) =>
        facts.WithReplicas(one => one with { Health = new([verdict], isAvoided && one.Silo == verdict.Silo, IsStoreHung: false) });

    private static StatusVerdict VerdictOf(SystemFacts facts) => StatusVerdict.Of(facts.Ring, facts.Replicas, facts.Earlier);

    private static CommandRun Connect(SystemFacts facts)
    {
        var command = new CommandRun(new() { Ring = facts.Ring });
        command.Client.Replicas.AddRange(facts.Replicas);
        return command;
    }
}
