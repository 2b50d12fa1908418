using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Backup.Undelete;
using MultiDc.OrleansProviders.Shared;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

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
    private readonly List<string> listed = [];
    private readonly BusySystem system;
    private readonly TestBackups backups;

    public GrainRestoreTests()
    {
        system = new(time);
        backups = new(InterceptedClient.Around(system).Proxy, time);
    }

    public async Task InitializeAsync()
    {
        await system.CreateKeyspaceAsync("live", 2);
        Put("1:unpaid", State(A), State(B));
        Put("1:{}", Reminder(A), Reminder(B), Keys.CopyMark(B, "order"), "unrelated");
        Put("""1:{"stream":"events:orders:b"}""", "shop/streams/heads/{s}/");
        Put("""1:{"subscriber":{"consumer":"order:b%3A/"}}""", "shop/streams/heads/{s}/1");
        Put("1:{}", $"shop/streams/outbox/events/0a/{ApplicationKeys.TagOf(B)}/1");
        await backups.CreateAsync();
        Put("1:paid", State(A), State(B));
        Put(null, Reminder(A), Reminder(B));
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => backups.Dispose();

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("shop/reminders/", false)]
    public async Task A_finished_reminder_does_not_come_back_beside_a_newer_state(string prefix, bool isDryRun)
    {
        Put(null, "unrelated");

        await backups.RestoreMissingAsync(Missing(prefix, isDryRun));

        Assert.Equal(("1:paid", null), (Get(State(A)), Get(Reminder(A))));
        Assert.DoesNotContain(listed, static key => key.Contains("shop/reminders/", StringComparison.Ordinal));
        Assert.Contains($"reminder '{Reminder(A)}' is not restored", backups.Notices);
    }

    [Fact]
    public async Task An_operator_can_ask_for_all_reminders()
    {
        await backups.RestoreMissingAsync(Missing("") with { AllReminders = true });

        Assert.Equal(("1:paid", "1:{}"), (Get(State(A)), Get(Reminder(A))));
    }

    [Fact]
    public async Task A_reminder_comes_back_beside_an_unchanged_state_and_is_named()
    {
        Put("1:unpaid", State(A));

        await backups.RestoreMissingAsync();

        Assert.NotNull(Get(Reminder(A)));
        Assert.Contains($"reminder '{Reminder(A)}' comes back without", backups.Notices);
    }

    [Theory]
    [InlineData("shop/state/", false)]
    [InlineData("", false)]
    [InlineData("", true)]
    public async Task A_state_comes_back_with_its_reminder_and_what_does_not_is_named(string prefix, bool isRollback)
    {
        Put(isRollback ? "1:paid" : null, State(B));
        Put(null, Keys.CopyMark(B, "order"));
        var before = system.StateOf("live");

        var dry = await RestoreAsync(isDryRun: true);
        Assert.Contains(Reminder(B), listed);
        Assert.Equal(before, system.StateOf("live"));
        var real = await RestoreAsync(isDryRun: false);

        Assert.Equal(("1:unpaid", "1:{}", "1:{}"), (Get(State(B)), Get(Reminder(B)), Get(Keys.CopyMark(B, "order"))));
        Assert.Equal(("1:paid", null), (Get(State(A)), Get(Reminder(A))));
        Assert.All([dry, real], static notices =>
            Assert.Matches("(?s)does not get the events of stream 'events:orders:b' again.*in its outbox.*'shop' uses streams", notices));

        async Task<string> RestoreAsync(bool isDryRun)
        {
            if (isRollback)
            {
                var result = await backups.RollBackAsync(Rollback(Keys, B, isDryRun));
                listed.AddRange(result.Written.Select(static key => Encoding.UTF8.GetString(key)));
            }
            else
            {
                await backups.RestoreMissingAsync(Missing(prefix, isDryRun));
            }

            return backups.Notices;
        }
    }

    [Fact]
    public async Task After_an_interrupted_run_the_missing_reminder_of_a_restored_state_is_named()
    {
        Put("1:unpaid", State(B));

        await backups.RestoreMissingAsync(Missing("shop/state/"));

        Assert.Null(Get(Reminder(B)));
        Assert.Contains($"reminder '{Reminder(B)}' is missing", backups.Notices);
        Assert.DoesNotContain(Reminder(A), backups.Notices);
    }

    [Fact]
    public async Task Reminders_in_another_keyspace_follow_the_same_rule_and_transactional_state_is_named()
    {
        await system.CreateKeyspaceAsync("reminders", 1);
        Put("""1:{"CommittedSequenceId":7}""", State(A));
        system.Put("reminders", Reminder(A), "1:{}");
        time.Advance(TimeSpan.FromMinutes(1));
        await backups.CreateAsync();
        Put("1:paid", State(A));
        system.Put("reminders", Reminder(A), null);

        await backups.RestoreMissingAsync(options: new() { Keyspaces = ["reminders"] });
        await backups.RollBackAsync(Rollback(Keys, A), new() { Keyspaces = ["live"] });

        Assert.Empty(system.StateOf("reminders"));
        Assert.Matches("(?s)has transactional state.*in keyspace 'reminders'", backups.Notices);
    }

    [Fact]
    public async Task A_rollback_removes_the_states_and_reminders_that_are_newer_than_the_backup()
    {
        Put("1:{}", Keys.State(A, "later"), Keys.Reminder(A, "later"), Keys.LastTick(A, "later"), Keys.Owner(A));

        var result = await backups.RollBackAsync(Rollback(Keys, A));

        Assert.Equal((null, null, "1:{}"), (Get(Keys.State(A, "later")), Get(Keys.Reminder(A, "later")), Get(Keys.Owner(A))));
        Assert.Equal((2, 2), (result.Written.Count, result.Deleted.Count));
        Assert.Null(Get(Keys.LastTick(A, "later")));
    }

    [Theory]
    [InlineData("shops", "order/a", "application 'shops' has no keys of grains in keyspace 'live'")]
    [InlineData("shop", "OrderGrain/a", "has no keys")]
    public async Task The_rollback_of_an_unknown_grain_changes_nothing(string application, string grain, string message)
    {
        var before = system.StateOf("live");

        var refusal = await FailsAsync(BackupError.Rejected, backups.RollBackAsync(Rollback(new(application), GrainId.Parse(grain))));

        Assert.Contains(message, refusal.Message);
        Assert.Equal(before, system.StateOf("live"));
    }

    private static string State(GrainId grain) => Keys.State(grain, "order");

    private static string Reminder(GrainId grain) => Keys.Reminder(grain, "charge");

    private static GrainRollbackRequest Rollback(ApplicationKeys keys, GrainId grain, bool isDryRun = false) =>
        new(keys.StatesOf(grain), keys.RemindersOf(grain), keys.CopyMarksOf(grain), isDryRun);

    private string? Get(string key) => system.StateOf("live").GetValueOrDefault(key);

    private void Put(string? value, params string[] keys) => Array.ForEach(keys, key => system.Put("live", key, value));

    private MissingKeysRequest Missing(string prefix, bool isDryRun = false) =>
        new(Encoding.UTF8.GetBytes(prefix), isDryRun ? key => listed.Add(Encoding.UTF8.GetString(key.Span)) : null);
}
