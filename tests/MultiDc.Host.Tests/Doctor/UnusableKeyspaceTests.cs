using MultiDc.Client;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.CommandLine.Status;
using MultiDc.Host.Doctor;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Doctor;

/// <summary>What doctor and status say about a keyspace that is being restored, or was dropped under its application.</summary>
public sealed class UnusableKeyspaceTests : IDisposable
{
    private const int Active = 3;
    private const int Dead = 6;

    private readonly InMemoryMultiDc store = new();

    private IMultiDcClient Client => store.Client;

    public void Dispose() => store.Dispose();

    [Fact]
    public void Status_names_a_restore_and_keeps_its_verdict()
    {
        var facts = SampleFacts.Healthy;

        var usual = WriteStatus(facts.Ring!);
        var restoring = WriteStatus(facts.Ring!.WithChange("orders", new() { Restore = "1::b7" }));

        Assert.Equal(
            ["keyspace orders is being restored from backup b7, and serves no clients until its restore has ended"],
            restoring.Except(usual).Where(static line => !line.StartsWith("ring:", StringComparison.Ordinal)));

        string[] WriteStatus(RingSnapshot ring)
        {
            using var output = new StringWriter();
            new PlainResultWriter(output, TextWriter.Null)
                .Status(ring, facts.Replicas, SystemSecurity.Unknown, StatusVerdict.Of(ring, facts.Replicas, facts.Replicas));
            return output.ToString().Split(Environment.NewLine);
        }
    }

    [Fact]
    public async Task Applications_are_found_beside_a_keyspace_that_is_being_restored()
    {
        await AddStateAsync("bank");
        await AddStateAsync("copy");
        await Client.AlterKeyspaceAsync("copy", new() { Restore = "1::b7" });

        var survey = await ApplicationFinder.FindAsync(Client, (await Client.GetRingAsync())!, default);

        Assert.Equal("bank", Assert.Single(survey.Found).Keyspace.Name);
    }

    [Theory]
    [InlineData("bank", "bank-cluster")]
    [InlineData("bank", "members")]
    [InlineData("ledger", "ledger-cluster")]
    public async Task The_dropped_keyspace_of_a_running_application_is_critical_even_beside_a_copy(string keyspace, string membership)
    {
        await AddSiloAsync(membership, Active, TimeSpan.Zero);
        await AddStateAsync("copy");
        await DropAsync(keyspace);

        var finding = Assert.Single(await ExamineAsync());

        Assert.Equal((Severity.Critical, $"multidc keyspace restore {keyspace}"), (finding.Severity, finding.Remedy));
        Assert.Contains($"Application bank is running, but its keyspace {keyspace} was dropped", finding.Text);
    }

    [Fact]
    public async Task The_last_of_several_drops_is_suggested()
    {
        await AddSiloAsync("bank-cluster", Active, TimeSpan.Zero);
        await DropAsync("bank");
        await DropAsync("bank");

        var last = (await Client.GetRingAsync())!.DroppedKeyspaces[^1].DroppedIn.Value;

        Assert.Equal($"multidc keyspace restore bank --drop {last}", Assert.Single(await ExamineAsync()).Remedy);
    }

    [Theory]
    [InlineData("copy", Active, 0)]
    [InlineData("bank", Dead, 0)]
    [InlineData("bank", Active, 100)]
    public async Task A_drop_that_no_running_application_needs_is_no_finding(string keyspace, int status, int silentSeconds)
    {
        await AddSiloAsync("bank-cluster", status, TimeSpan.FromSeconds(silentSeconds));
        await DropAsync(keyspace);

        Assert.Empty(await ExamineAsync());
    }

    [Theory]
    [InlineData("bank", false)]
    [InlineData("ledger", true)]
    public async Task A_drop_is_no_finding_if_the_keyspace_was_replaced_or_the_application_has_moved(string successor, bool hasRecord)
    {
        await AddSiloAsync("bank-cluster", Active, TimeSpan.Zero);
        await DropAsync("bank");
        await AddStateAsync(successor);
        if (hasRecord)
        {
            await Client.Keyspace(successor).PutAsync($"bank/running/{{bank}}/{Guid.Empty:N}", "1:{}");
        }

        Assert.Empty(await ExamineAsync());
    }

    private async Task AddStateAsync(string keyspace)
    {
        await Client.CreateKeyspaceAsync(new KeyspaceDescriptor(keyspace, 1, default) { Purpose = KeyspacePurpose.Application });
        await Client.Keyspace(keyspace).PutAsync("bank/state/{account/ada}/account", "1:{}");
    }

    private async Task DropAsync(string keyspace)
    {
        await AddStateAsync(keyspace);
        Assert.IsType<Applied>(await Client.DropKeyspaceAsync(keyspace));
    }

    private async Task AddSiloAsync(string keyspace, int status, TimeSpan silence)
    {
        await Client.CreateKeyspaceAsync(new KeyspaceDescriptor(keyspace, 1, default) { Purpose = KeyspacePurpose.Membership });
        var row = $$"""{"silo":"10.0.0.1:1@7","status":{{status}},"aliveTime":"{{SampleFacts.Healthy.At - silence:O}}"}""";
        await Client.Keyspace(keyspace).PutAsync("bank/clusters/{eu}/table", $$"""1:{"version":1,"members":[{{row}}]}""");
    }

    private async Task<Finding[]> ExamineAsync()
    {
        var ring = (await Client.GetRingAsync())!;
        var survey = await ApplicationFinder.FindAsync(Client, ring, default);
        var facts = new SystemFacts { At = SampleFacts.Healthy.At, Ring = ring, Applications = survey.Found };
        return [.. Examination.Of(facts).Findings.Where(static one => one.Check == Check.Applications)];
    }
}
