using Microsoft.Extensions.Time.Testing;
using MultiDc.Backup.Tests.Backups;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Host.Tests.Backups;

/// <summary>
/// Partial restores of the orders a and b. In the backup, each is unpaid and has a reminder, and b consumes a stream. Since then, both
/// were charged, and have removed their reminders.
/// </summary>
public sealed class GrainRestoreTests : IAsyncLifetime, IDisposable
{
    private static readonly ApplicationKeys Keys = new("shop");
    private static readonly GrainId A = GrainId.Create("order", "a");
    private static readonly GrainId B = GrainId.Create("order", "b:/");

    private readonly FakeTimeProvider time = new(new(2026, 12, 22, 14, 0, 0, TimeSpan.Zero));
    private readonly BusySystem system;
    private readonly BackupRun run;

    public GrainRestoreTests()
    {
        system = new(time);
        run = new(Loading.InterceptedClient.Around(system).Proxy, time);
    }

    public async Task InitializeAsync()
    {
        await system.CreateKeyspaceAsync("live", 2);
        Put("1:unpaid", State(A), State(B));
        Put("1:{}", Reminder(A), Reminder(B), Keys.CopyMark(B, "order"), "unrelated");
        Put("""1:{"stream":"events:orders:b"}""", "shop/streams/heads/{s}/");
        Put("""1:{"subscriber":{"consumer":"order:b%3A/"}}""", "shop/streams/heads/{s}/1");
        Put("1:{}", $"shop/streams/outbox/events/0a/{ApplicationKeys.TagOf(B)}/1");
        await run.DoAsync("create");
        Put("1:paid", State(A), State(B));
        Put(null, Reminder(A), Reminder(B));
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => run.Dispose();

    [Theory]
    [InlineData("")]
    [InlineData("--dry-run")]
    [InlineData("--prefix shop/reminders/")]
    public async Task A_finished_reminder_does_not_come_back_beside_a_newer_state(string options)
    {
        Put(null, "unrelated");

        var (exitCode, output, error) = await RestoreAsync($"--missing-only {options}");

        Assert.Equal((0, "1:paid", null), (exitCode, Get(State(A)), Get(Reminder(A))));
        Assert.DoesNotContain("shop/reminders/", output);
        Assert.Contains($"reminder '{Reminder(A)}' is not restored", error);
    }

    [Fact]
    public async Task An_operator_can_ask_for_all_reminders()
    {
        await RestoreAsync("--missing-only --all-reminders");

        Assert.Equal(("1:paid", "1:{}"), (Get(State(A)), Get(Reminder(A))));
    }

    [Fact]
    public async Task A_reminder_comes_back_beside_an_unchanged_state_and_is_named()
    {
        Put("1:unpaid", State(A));

        var (_, _, error) = await RestoreAsync("--missing-only");

        Assert.NotNull(Get(Reminder(A)));
        Assert.Contains($"reminder '{Reminder(A)}' comes back without", error);
    }

    [Theory]
    [InlineData("--missing-only --prefix shop/state/", true)]
    [InlineData("--missing-only", true)]
    [InlineData("--application shop --grain order/b:/", false)]
    public async Task A_state_comes_back_with_its_reminder_and_what_does_not_is_named(string options, bool isDeleted)
    {
        Put(isDeleted ? null : "1:paid", State(B));
        Put(null, Keys.CopyMark(B, "order"));
        var before = system.StateOf("live");

        var dry = await RestoreAsync($"{options} --dry-run");
        Assert.Equal(before, system.StateOf("live"));
        var real = await RestoreAsync(options);

        Assert.Equal((0, "1:unpaid", "1:{}", "1:{}"), (real.ExitCode, Get(State(B)), Get(Reminder(B)), Get(Keys.CopyMark(B, "order"))));
        Assert.Equal(("1:paid", null), (Get(State(A)), Get(Reminder(A))));
        Assert.Contains(Reminder(B), dry.Output);
        Assert.All([dry.Error, real.Error], static error =>
            Assert.Matches("(?s)does not get the events of stream 'events:orders:b' again.*in its outbox.*'shop' uses streams", error));
    }

    [Fact]
    public async Task After_an_interrupted_run_the_missing_reminder_of_a_restored_state_is_named()
    {
        Put("1:unpaid", State(B));

        var (_, _, error) = await RestoreAsync("--missing-only --prefix shop/state/");

        Assert.Null(Get(Reminder(B)));
        Assert.Contains($"reminder '{Reminder(B)}' is missing", error);
        Assert.DoesNotContain(Reminder(A), error);
    }

    [Fact]
    public async Task Reminders_in_another_keyspace_follow_the_same_rule_and_transactional_state_is_named()
    {
        await system.CreateKeyspaceAsync("reminders", 1);
        Put("""1:{"CommittedSequenceId":7}""", State(A));
        system.Put("reminders", Reminder(A), "1:{}");
        time.Advance(TimeSpan.FromMinutes(1));
        await run.DoAsync("create");
        Put("1:paid", State(A));
        system.Put("reminders", Reminder(A), null);

        await RestoreAsync("--missing-only -k reminders");
        var (_, _, error) = await RestoreAsync("--application shop --grain order/a -k live");

        Assert.Empty(system.StateOf("reminders"));
        Assert.Matches("(?s)has transactional state.*in keyspace 'reminders'", error);
    }

    [Fact]
    public async Task A_rollback_removes_the_states_and_reminders_that_are_newer_than_the_backup()
    {
        Put("1:{}", Keys.State(A, "later"), Keys.Reminder(A, "later"), Keys.Owner(A));

        var (_, output, error) = await RestoreAsync("--application shop --grain order/a");

        Assert.Equal((null, null, "1:{}"), (Get(Keys.State(A, "later")), Get(Keys.Reminder(A, "later")), Get(Keys.Owner(A))));
        Assert.Contains("2 keys written and 2 deleted", output);
        Assert.Contains("may be active", error);
    }

    [Theory]
    [InlineData("--grain order/a", 2, "requires --application")]
    [InlineData("--application shop", 2, "TYPE/KEY")]
    [InlineData("--application shop --grain order/a --overwrite", 2, "cannot be combined with --overwrite")]
    [InlineData("--application shop --grain order/a --prefix shop/", 2, "require --missing-only")]
    [InlineData("--all-reminders", 2, "requires --missing-only")]
    [InlineData("--application shops --grain order/a", 3, "no grains of the application 'shops'")]
    [InlineData("--application shop --grain OrderGrain/a", 3, "has no keys")]
    public async Task An_unclear_rollback_changes_nothing(string options, int expectedExitCode, string message)
    {
        var before = system.StateOf("live");

        var (exitCode, _, error) = await RestoreAsync(options);

        Assert.Contains(message, error);
        Assert.Equal(expectedExitCode, exitCode);
        Assert.Equal(before, system.StateOf("live"));
    }

    private static string State(GrainId grain) => Keys.State(grain, "order");

    private static string Reminder(GrainId grain) => Keys.Reminder(grain, "charge");

    private string? Get(string key) => system.StateOf("live").GetValueOrDefault(key);

    private void Put(string? value, params string[] keys) => Array.ForEach(keys, key => system.Put("live", key, value));

    private Task<(int ExitCode, string Output, string Error)> RestoreAsync(string options) =>
        run.RunAsync("restore", options.Split(' ', StringSplitOptions.RemoveEmptyEntries));
}
