using System.Text.Json;
using MultiDc.Client;
using MultiDc.EndToEnd.Tests.Playground;
using MultiDc.Host.Tests.Commands;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Console;

/// <summary>
/// Chromium looks at the console of a playground. The scripts beside this file do the steps, and print how long they took.
/// </summary>
[Trait("Group", "integrations")]
public sealed class ConsoleTests(SharedPlayground shared, ITestOutputHelper output) : IClassFixture<SharedPlayground>
{
    [BrowserFact]
    public Task The_page_tells_the_loss_of_one_datacenter_of_two_and_their_return() => LookAsync("losses.mjs");

    [BrowserFact]
    public Task The_sample_grain_continues_in_another_cluster_when_its_datacenter_is_killed() => LookAsync("failover.mjs");

    [BrowserFact]
    public Task An_outage_has_one_message_and_no_verdict_and_all_datacenters_can_be_restarted() => LookAsync("outage.mjs");

    [BrowserFact]
    public Task A_late_answer_a_restore_and_a_local_copy_give_no_verdict() => LookAsync("old-answers.mjs");

    [BrowserFact]
    public async Task Lists_open_states_and_keep_their_address_position_and_focus()
    {
        var playground = await shared.UseAsync();
        await using var client = MultiDcConnection.Create(MultiDcClientOptions.Parse(playground.Said("connection string")));
        foreach (var number in Enumerable.Range(10, 45))
        {
            var (key, value) = ($"archive/state/{{file/k{number}}}/text", $$"""1: {"number":{{number}}}""");
            await playground.UntilAsync("the grains are written", async () => await client.PutAsync("default", key, value) is Applied);
        }

        byte[] binary = [.. "bytes"u8, 0xFF, .. "/inner/leaf"u8];
        await playground.UntilAsync("the key is written", async () => await client.PutAsync("default", binary, binary) is Applied);
        await LookAsync("browsing.mjs");
    }

    [BrowserFact]
    public Task A_pause_that_nobody_has_watched_is_there_afterwards_with_its_true_times() => LookAsync("pause.mjs");

    [BrowserFact]
    public Task A_slow_disk_is_named_by_the_page_by_doctor_and_by_the_metrics() => LookAsync("slow-disk.mjs");

    [BrowserFact]
    public async Task Every_screen_is_accessible_and_shows_markup_as_text()
    {
        const string Markup = """<img src=x onerror="document.body.dataset.ran=1" class=planted><b class=planted>""";
        var playground = await shared.UseAsync();
        await using var client = MultiDcConnection.Create(MultiDcClientOptions.Parse(playground.Said("connection string")));
        await playground.UntilAsync(
            "the key is written", async () => await client.PutAsync("default", $"{Markup}key", $"{Markup}value") is Applied);
        foreach (var (key, value) in StoredStreams.Create($"{Markup}text", $"{Markup}stream"))
        {
            await playground.UntilAsync("the streams are written", async () => await client.PutAsync("default", key, value) is Applied);
        }

        // An application whose stored report names no datacenter.
        var cluster = JsonSerializer.Serialize($"{Markup}cluster");
        var silo = $$"""x 1:{"id":"7","cluster":{{cluster}},"address":"a","relay":"r","certificate":"c"}""";
        const string Lease = "multidc.lock/post/global/{post}/silos/7";
        await playground.UntilAsync("the silo is written", async () => await client.PutAsync("default", Lease, silo) is Applied);

        // A cause for a warning, more than a page of stored grains, and two indexes of which one has a silo.
        var keyspace = client.Keyspace("default");
        await keyspace.PutAsync("post/global/{post}/settings", """1:{"off":["cart"],"next":null,"drained":[],"objection":null}""");
        var state = $$"""1: {"text":"{{Markup.Replace("\"", "\\\"", StringComparison.Ordinal)}}member"}""";
        var states = Enumerable.Range(10, 25).Select(static i => $"post/state/{{letter/{i}}}/text");
        foreach (var key in states.Append($"post/state/{{parcel/{Markup}grain}}/{Markup}state").Append("post/index/old.1/m/{letter/10}"))
        {
            await playground.UntilAsync("the grains are written", async () => await client.PutAsync("default", key, state) is Applied);
        }

        var worker = JsonSerializer.Serialize(new { id = Guid.Empty, silo = $"{Markup}silo", problem = $"{Markup}problem" });
        await keyspace.PutAsync("post/index/workers/by-sender.1", $"1:{worker}", new TimeToLive(TimeSpan.FromHours(1)));
        await LookAsync("screens.mjs");
    }

    [BrowserFact]
    public Task The_scripts_keep_to_the_rules_of_ESLint() => Browser.LintAsync(output);

    private async Task LookAsync(string script) => await Browser.LookAsync(script, (await shared.UseAsync()).Console, output);
}
