using MultiDc.Client;
using MultiDc.Host.Doctor;
using MultiDc.Host.Tests.Doctor;
using MultiDc.OrleansProviders.Queries.Operations;
using MultiDc.TestingHost;

namespace MultiDc.Host.Tests.Queries;

[Trait("Tier", "quick")]
public sealed class IndexDoctorTests : IDisposable
{
    private const string Id = "by.1";

    private readonly InMemoryMultiDc store = new(shardCount: 3);
    private readonly IndexedShop shop;

    public IndexDoctorTests() => shop = new(store.Client);

    public void Dispose() => store.Dispose();

    [Fact]
    public async Task A_ready_index_needs_no_wait_and_gives_no_finding()
    {
        await shop.PutOrdersAsync(10);
        await shop.BuildAsync(Id);
        await shop.DeclareAsync(Id);
        await shop.Keyspace.PutAsync($"shop/index/audits/{Id}", """1:{"missing":0,"obsolete":7}""");

        Assert.Empty(await ExamineAsync());
        Assert.Equal(0, shop.Time.Pauses);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("a leader has changed")]
    public async Task A_slow_build_gives_no_finding(string? formerProblem)
    {
        await shop.DeclareAsync(Id, formerProblem);
        shop.Time.DuringPause = pause => pause == 14 ? shop.BuildShardAsync(Id, 0) : Task.CompletedTask;

        Assert.Empty(await ExamineAsync());
        Assert.Equal(14, shop.Time.Pauses);
    }

    [Theory]
    [InlineData(null, "is stuck, so its queries fail. It is complete in 1 of 3 shards, and silo 'eu/one' has made no progress for 15 s")]
    [InlineData("access denied", "is stuck, so its queries fail. Its silo 'eu/one' reports: access denied")]
    public async Task A_build_without_progress_is_stuck(string? problem, string text)
    {
        await shop.BuildShardAsync(Id, 0);
        await shop.DeclareAsync(Id, problem);

        await AssertFindingAsync(Severity.Warning, text);
    }

    [Fact]
    public async Task Too_many_marks_are_a_finding_unless_they_are_being_repaired()
    {
        await shop.BuildAsync(Id);
        await shop.PutOrdersAsync(5100);
        await AssertFindingAsync(Severity.Warning, "is stuck, because no silo declares it. It has more than 5000 marks");

        await shop.DeclareAsync(Id);
        await AssertFindingAsync(Severity.Warning, "It has more than 5000 marks, and silo 'eu/one' has made no progress");

        shop.Time.DuringPause = _ => shop.RemoveFirstMarkAsync(Id);
        Assert.Empty(await ExamineAsync());
    }

    [Fact]
    public async Task An_undeclared_index_is_a_note_until_it_is_incomplete_or_gets_marks()
    {
        await shop.PutOrdersAsync(1);
        await shop.Keyspace.PutAsync($"shop/index/{Id}/e/61/{{order/1}}", "");
        await AssertFindingAsync(Severity.Note, "has only unused keys left");

        await shop.BuildShardAsync(Id, 0);
        await AssertFindingAsync(Severity.Warning, "is stuck, because no silo declares it. It is complete in 1 of 3 shards");

        await shop.BuildAsync(Id);
        await AssertFindingAsync(Severity.Note, "is not declared by any running silo");

        await shop.PutOrdersAsync(2);
        var finding = await AssertFindingAsync(Severity.Warning, "nothing removes the marks. It has 2 so far");
        Assert.StartsWith("multidc grains indexes shop --keyspace default --drop by.1", finding.Remedy);
    }

    [Fact]
    public async Task A_copy_that_another_has_replaced_gives_no_finding()
    {
        await shop.BuildAsync(Id);
        await shop.PutOrdersAsync(2);
        await shop.BuildAsync($"{Id}.0123456789ab");
        await shop.DeclareAsync($"{Id}.0123456789ab");

        var survey = await SurveyAsync();

        Assert.Equal(2, survey.Found.Count);
        Assert.Empty(Examination.Of(SampleFacts.Healthy with { Indexes = survey.Found }).Findings);
    }

    [Fact]
    public async Task A_running_worker_reports_its_unreadable_state()
    {
        await shop.PutStateAsync(GrainId.Create("order", "bad"), text: IndexedShop.Unreadable);
        using var stop = new CancellationTokenSource();
        var worker = shop.RunWorkerAsync(Id, stop.Token);
        await Web.ConsoleVisitor.UntilAsync(
            () => shop.Keyspace.GetStringAsync($"shop/index/workers/{Id}"), static record => record?.Contains("not an order") == true);

        await AssertFindingAsync(Severity.Warning, "cannot be indexed, so its queries fail. The state 'shop/state/{order/bad}/order'");
        Assert.Matches($"{Id} +failing", (await shop.RunAsync("indexes shop")).Out);
        await stop.CancelAsync();
        await worker;
    }

    [Fact]
    public async Task Entries_that_the_audit_has_missed_are_reported()
    {
        await shop.BuildAsync(Id);
        await shop.DeclareAsync(Id);
        await shop.Keyspace.PutAsync($"shop/index/audits/{Id}", """1:{"missing":3,"obsolete":0}""");

        var finding = await AssertFindingAsync(Severity.Warning, "lacked the entries of 3 states");
        Assert.Contains("only on the stored state", finding.Remedy);
    }

    [Fact]
    public async Task Indexes_that_cannot_be_read_are_listed_as_not_checked()
    {
        await shop.DeclareAsync(Id);
        shop.Time.DuringPause = _ => Task.FromResult(store.Faults.IsUnavailable = true);

        var survey = await SurveyAsync();

        Assert.Empty(survey.Found);
        Assert.StartsWith("application shop in keyspace default: ", Assert.Single(survey.Unchecked).Reason);
    }

    private async Task<Finding> AssertFindingAsync(Severity severity, string text)
    {
        var finding = Assert.Single(await ExamineAsync());
        Assert.Contains(text, finding.Text);
        Assert.Equal((severity, "indexes"), (finding.Severity, finding.Check));
        return finding;
    }

    private async Task<IReadOnlyList<Finding>> ExamineAsync()
    {
        var survey = await SurveyAsync();
        Assert.Empty(survey.Unchecked);
        Assert.Single(survey.Found);
        return Examination.Of(SampleFacts.Healthy with { Indexes = survey.Found }).Findings;
    }

    private async Task<IndexSurvey> SurveyAsync()
    {
        var applications = await ApplicationFinder.FindAsync(store.Client, (await store.Client.GetRingAsync())!, default);
        return await new IndexFinder(store.Client, TimeSpan.FromMinutes(1), shop.Time).FindAsync(applications.Found, default);
    }
}
