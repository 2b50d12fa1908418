using System.Collections.Concurrent;
using System.Text;
using CsCheck;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace MultiDc.AspNetCore.Tests;

public sealed class ConfigurationTests : IDisposable
{
    private const string Prefix = "shop/{config}/";

    private readonly MemoryFarm farm = new();

    public void Dispose() => farm.Dispose();

    [Fact]
    public async Task Values_sections_arrays_and_nulls_load_as_they_are_stored()
    {
        await SetAsync("Mail:Host=smtp", "Mail:Ports:1=587", "Mail:Ports:0=25", "Empty=", "Route:/a/{id}=é");
        await farm.Keys.PutAsync(Prefix + "Nothing", new byte[] { 0xFF, 0x01 });
        await farm.Keys.PutAsync("shop2/{config}/Other", "application");
        using var settings = Load();

        var mail = settings.GetSection("mail").Get<Mail>()!;
        Assert.Equal("smtp", mail.Host);
        Assert.Equal([25, 587], mail.Ports);
        Assert.Equal(["Empty", "Mail", "Nothing", "Route"], settings.GetChildren().Select(static one => one.Key));
        Assert.Equal(("", null, "é"), (settings["Empty"], settings["Nothing"], settings["route:/a/{id}"]));
        Assert.Contains("  Host=smtp (MultiDc 'shop/{config}/' in keyspace 'default')", settings.GetDebugView());
    }

    [Fact]
    public async Task It_overrides_earlier_sources_and_later_ones_override_it_whatever_the_case()
    {
        await SetAsync("a:x=multidc", "A:Y=multidc");
        await farm.Keys.PutAsync(Prefix + "a:n", new byte[] { 0xFF, 0x01 });
        using var settings = new ConfigurationManager();
        settings.AddInMemoryCollection([new("A:X", "before"), new("A:N", "before"), new("A:B", "before")])
            .AddMultiDc(farm.MultiDc.Client, static o => o.Application = "shop")
            .AddInMemoryCollection([new("a:y", "after")]);
        Assert.Equal(["before", null, "multidc", "after"], settings.GetSection("A").GetChildren().Select(static one => one.Value));
    }

    [Fact]
    public void Any_bytes_are_text_or_null_or_refused() => Gen.Byte.Array[0, 3].Where(static b => b is not [0xEF, 0xBB, 0xBF]).Sample(
        bytes =>
        {
            farm.Keys.PutAsync(Prefix + "A", bytes).GetAwaiter().GetResult();
            if (System.Text.Unicode.Utf8.IsValid(bytes) || bytes is [0xFF, 0x01])
            {
                using var settings = Load();
                Assert.Equal(bytes, settings["A"] is { } text ? Encoding.UTF8.GetBytes(text) : [0xFF, 0x01]);
            }
            else
            {
                Assert.Contains("'shop/{config}/A' is not text", Assert.Throws<FormatException>(Load).Message);
            }
        },
        iter: 100,
        threads: 1);

    [Fact]
    public async Task Settings_that_differ_only_in_case_stop_a_start_but_not_a_running_host()
    {
        await SetAsync("Mail=1");
        var (process, settings) = await StartAsync();
        await SetAsync("MAIL=2", "Other=2");
        Assert.Contains("'shop/{config}/MAIL' and 'shop/{config}/Mail'", Assert.Throws<FormatException>(Load).Message);
        await Eventually.HoldsAsync(() => process.Log.Has(6422));
        Assert.Equal(("1", null), (settings["Mail"], settings["Other"]));

        await farm.Keys.DeleteAsync(Prefix + "Mail");
        await Eventually.HoldsAsync(() => settings["Mail"] == "2");
    }

    [Fact]
    public async Task A_batch_is_one_reload()
    {
        await SetAsync("A=0", "B=0", "Old=0");
        var (_, settings) = await StartAsync();
        var seen = new ConcurrentQueue<string>();
        using var listening = ChangeToken.OnChange(
            settings.GetReloadToken, () => seen.Enqueue(settings["A"] + settings["B"] + settings["Old"]));

        await farm.Keys.BatchAsync([Do.Put(Prefix + "A", "1"), Do.Put(Prefix + "B", "1"), Do.Delete(Prefix + "Old")]);
        await Eventually.HoldsAsync(() => !seen.IsEmpty);
        await SetAsync("A=1");
        await SetAsync("A=2", "B=2");
        await Eventually.HoldsAsync(() => seen.Contains("22"));
        Assert.Equal(["11", "22"], seen);
    }

    [Fact]
    public async Task A_batch_between_two_pages_of_a_scan_is_not_seen_by_half()
    {
        foreach (var some in Enumerable.Range(0, 600).Chunk(100))
        {
            await SetAsync([.. some.Select(static number => $"M{number}=")]);
        }

        await SetAsync("A=old", "Z=old");
        var seen = 0;
        var client = WrappedClient.Around(
            farm.MultiDc.Client, (_, result) => result is IAsyncEnumerable<KeyValueEntry> entries ? InterruptAsync(entries) : result);
        var process = farm.Build(host =>
        {
            host.Services.AddSingleton(client);
            host.AddMultiDcConfiguration();
        });
        var settings = process.Get<IConfiguration>();
        Assert.Equal(("old", "old"), (settings["A"], settings["Z"]));
        await process.Host.StartAsync();
        await Eventually.HoldsAsync(() => settings["A"] == "new" && settings["Z"] is null);

        async IAsyncEnumerable<KeyValueEntry> InterruptAsync(IAsyncEnumerable<KeyValueEntry> entries)
        {
            await foreach (var entry in entries)
            {
                if (++seen == 1)
                {
                    await farm.Keys.BatchAsync([Do.Put(Prefix + "A", "new"), Do.Delete(Prefix + "Z")]);
                }

                yield return entry;
            }
        }
    }

    [Fact]
    public async Task A_change_between_the_load_and_the_start_of_the_host_arrives_also_after_sources_were_rebuilt()
    {
        await SetAsync("A=1");
        var process = farm.Build(static host =>
        {
            host.AddMultiDcConfiguration();
            host.Configuration.Sources.RemoveAt(0);
            Assert.Equal("1", host.Configuration["A"]);
        });
        await SetAsync("A=2");
        await process.Host.StartAsync();
        await Eventually.HoldsAsync(() => process.Get<IConfiguration>()["A"] == "2");
    }

    [Fact]
    public async Task A_reload_by_hand_reads_at_once()
    {
        var (process, settings) = await StartAsync();
        await SetAsync("A=1");
        await Eventually.HoldsAsync(() => settings["A"] == "1");
        await process.Host.StopAsync();
        await SetAsync("A=2");
        ((IConfigurationRoot)settings).Reload();
        Assert.Equal("2", settings["A"]);
    }

    [Fact]
    public async Task The_last_settings_stay_during_an_outage_and_a_watch_that_fell_behind_goes_on()
    {
        var (process, settings) = await StartAsync();
        await SetAsync("A=1");
        await Eventually.HoldsAsync(() => settings["A"] == "1");
        process.Faults.IsUnavailable = true;
        await SetAsync("A=2");
        await SetAsync("A=3");
        farm.MultiDc.ForgetChanges();
        Assert.Equal("1", settings["A"]);

        process.Faults.IsUnavailable = false;
        await Eventually.HoldsAsync(() => settings["A"] == "3");
        await SetAsync("A=4");
        await Eventually.HoldsAsync(() => settings["A"] == "4");
    }

    [Fact]
    public async Task The_last_settings_stay_while_their_keyspace_is_dropped()
    {
        var keyspace = farm.MultiDc.Client.Keyspace("settings");
        await keyspace.Client.CreateKeyspaceAsync("settings", 2);
        await keyspace.PutAsync(Prefix + "A", "1");
        var (process, settings) = await StartAsync(static o => o.Keyspace = "settings");
        await keyspace.Client.DropKeyspaceAsync("settings");
        await Eventually.HoldsAsync(() => process.Log.Has(6422));
        Assert.Equal("1", settings["A"]);

        await keyspace.Client.CreateKeyspaceAsync("settings", 2);
        await keyspace.PutAsync(Prefix + "A", "2");
        await Eventually.HoldsAsync(() => settings["A"] == "2");
    }

    [Fact]
    public async Task Without_its_settings_a_host_starts_only_if_they_are_optional()
    {
        await SetAsync("A=1");
        var faults = new ClientFaults { IsUnavailable = true };
        Assert.Contains("Optional", (await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(faults: faults))).Message);
        var missing = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(static o => o.Keyspace = "settings"));
        Assert.Contains("multidc keyspace create settings", missing.Message);

        var (process, settings) = await StartAsync(static o => o.Optional = true, faults);
        await Eventually.HoldsAsync(() => process.Log.Has(6421) && process.Log.Has(6422));
        Assert.Null(settings["A"]);
        faults.IsUnavailable = false;
        await Eventually.HoldsAsync(() => settings["A"] == "1" && process.Log.Has(6424));
    }

    [Fact]
    public async Task A_listener_that_fails_does_not_end_the_reloads()
    {
        var log = new LogLines();
        using var settings = (ConfigurationRoot)new ConfigurationBuilder()
            .AddMultiDc(farm.MultiDc.Client, static o => o.Application = "shop", log.Logger).Build();
        using var listening = ChangeToken.OnChange(settings.GetReloadToken, static () => throw new InvalidOperationException("bad port"));
        await SetAsync("A=1");
        await Eventually.HoldsAsync(() => log.Has(6423));
        await SetAsync("A=2");
        await Eventually.HoldsAsync(() => settings["A"] == "2");
    }

    [Fact]
    public async Task A_byte_order_mark_is_no_part_of_a_setting()
    {
        await SetAsync("Port=\uFEFF587", "Empty=\uFEFF", "Inner=a\uFEFF");
        using var settings = Load();
        Assert.Equal((587, 0, 2), (settings.GetValue<int>("Port"), settings["Empty"]!.Length, settings["Inner"]!.Length));
    }

    [Fact]
    public async Task Changes_that_one_reload_has_seen_cause_no_other()
    {
        var (scans, scansOfChanges) = (0, new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously));
        var client = WrappedClient.Around(farm.MultiDc.Client, (_, result) =>
        {
            scans += result is IAsyncEnumerable<KeyValueEntry> ? 1 : 0;
            return result is IAsyncEnumerable<WatchBatch> batches ? ChangeAsync(batches) : result;
        });
        await SetAsync("Old=1");
        using var settings = (ConfigurationRoot)new ConfigurationBuilder().AddMultiDc(client, static o => o.Application = "shop").Build();

        Assert.Equal(1, await scansOfChanges.Task.WaitAsync(Eventually.Patience));
        Assert.Equal(("19", null), (settings["A"], settings["Old"]));

        async IAsyncEnumerable<WatchBatch> ChangeAsync(IAsyncEnumerable<WatchBatch> batches)
        {
            var isFirst = true;
            await foreach (var batch in batches)
            {
                yield return batch;
                if (isFirst)
                {
                    (isFirst, scans) = (false, 0);
                    for (var i = 0; i < 20; i++)
                    {
                        await SetAsync($"A={i}");
                    }

                    await farm.Keys.DeleteAsync(Prefix + "Old");
                }
                else if (batch.Events.Any(static one => one.Entry is null))
                {
                    scansOfChanges.SetResult(scans);
                }
            }
        }
    }

    private Task<AppliedBatch> SetAsync(params string[] settings) =>
        farm.Keys.BatchAsync(settings.Select(static one => one.Split('=')).Select(static one => Do.Put(Prefix + one[0], one[1])));

    private ConfigurationRoot Load() =>
        (ConfigurationRoot)new ConfigurationBuilder().AddMultiDc(farm.MultiDc.Client, static o => o.Application = "shop").Build();

    private async Task<(FarmProcess, IConfiguration)> StartAsync(
        Action<MultiDcConfigurationOptions>? configure = null, ClientFaults? faults = null)
    {
        var process = await farm.StartAsync(host => host.AddMultiDcConfiguration(configure), faults);
        return (process, process.Get<IConfiguration>());
    }

    private sealed record Mail(string Host, int[] Ports);
}
