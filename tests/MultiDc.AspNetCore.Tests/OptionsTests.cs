using Medallion.Threading;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Medallion;

namespace MultiDc.AspNetCore.Tests;

public sealed class OptionsTests : IDisposable
{
    private readonly MemoryFarm farm = new();

    public void Dispose() => farm.Dispose();

    [Theory]
    [InlineData("code", "setting", "Production", "code")]
    [InlineData("default", "shop", "Production", "default")]
    [InlineData(null, "setting", "Production", "setting")]
    [InlineData(null, "default", "Production", "default")]
    [InlineData(null, null, "Development", "default")]
    public async Task The_application_begins_every_key(string? option, string? setting, string environment, string expected)
    {
        var process = await farm.StartAsync(host =>
        {
            host.Environment.EnvironmentName = environment;
            host.Services.AddDataProtection().DisableAutomaticKeyGeneration().PersistKeysToMultiDc(o => o.Application = option);
            host.Configuration["MultiDc:Application"] = setting;
            host.Services.AddMultiDcCache(o => o.Application = option).AddMultiDcLockProvider(o => o.Application = option);
        });
        await process.Get<IDistributedCache>().SetStringAsync("a", "1");
        Assert.Equal([$"{expected}/cache/a"], await farm.KeysAsync());
        Assert.Equal($"{expected}/lock/a", process.Get<IDistributedLockProvider>().CreateLock("a").Name);
    }

    [Fact]
    public async Task Every_part_can_use_a_keyed_client_and_another_keyspace()
    {
        using var elsewhere = new InMemoryMultiDc();
        await elsewhere.Client.CreateKeyspaceAsync("web", 1);
        var web = elsewhere.Client.Keyspace("web");
        await web.PutAsync("shop/{config}/A", "1");
        var process = await farm.StartAsync(host =>
        {
            host.Services.AddKeyedSingleton("far", elsewhere.Client);
            host.AddMultiDcConfiguration(Far);
            host.Services.AddMultiDcCache(Far).AddMultiDcSingletonService<Idle>("idle", Far).AddDataProtection().PersistKeysToMultiDc(Far);
            host.Services.AddMultiDcLockProvider(static o => (o.ServiceKey, o.Keyspace) = ("far", "web"));
            Assert.Equal("1", host.Configuration["A"]);
        });

        await process.Get<IDistributedCache>().SetStringAsync("a", "1");
        await using var held = await process.Get<IDistributedLockProvider>().AcquireLockAsync("a");
        await Eventually.HoldsAsync(async () => await web.CountAsync("multidc.lock/") == 2);
        Assert.Equal((1, 2), (await web.CountAsync("shop/cache/"), await web.CountAsync("shop/{keys}/")));
        Assert.Empty(await farm.KeysAsync());

        static void Far(MultiDcApplicationOptions options) => (options.ServiceKey, options.Keyspace) = ("far", "web");
    }

    [Fact]
    public async Task Wrong_options_stop_the_start_and_name_the_remedy()
    {
        await RefusedAsync("Application", static host => host.Services.AddMultiDcCache(static o => o.Application = "a/b"));
        await RefusedAsync("Keyspace", static host => host.Services.AddMultiDcCache(static o => o.Keyspace = "My Cache"));
        await RefusedAsync("MaxStaleness", static host => host.Services.AddMultiDcCache(static o => o.MaxStaleness = TimeSpan.Zero));
        await RefusedAsync("ConnectionStrings:x", static host => host.Services.AddMultiDcCache(static o => o.ConnectionName = "x"));
        await RefusedAsync(
            "Application", static host => host.Services.AddDataProtection().PersistKeysToMultiDc(static o => o.Application = "{a}"));
        await RefusedAsync("TimeToLive", static host => host.Services.AddMultiDcLockProvider(static o => o.TimeToLive = TimeSpan.Zero));
        await RefusedAsync(
            "TimeToLive", static host => host.Services.AddMultiDcSingletonService<Idle>("a", static o => o.TimeToLive = TimeSpan.MaxValue));
        await RefusedAsync("StartTimeout", static host => host.AddMultiDcConfiguration(static o => o.StartTimeout = TimeSpan.Zero));

        async Task RefusedAsync(string text, Action<HostApplicationBuilder> configure) =>
            Assert.Contains(text, (await Assert.ThrowsAsync<OptionsValidationException>(() => farm.StartAsync(configure))).Message);
    }

    [Theory]
    [InlineData("cache")]
    [InlineData("keys")]
    [InlineData("locks")]
    [InlineData("singleton")]
    [InlineData("settings")]
    [InlineData("settings without a host")]
    public async Task Outside_development_no_feature_starts_without_a_name(string feature)
    {
        var refusal = await Assert.ThrowsAsync<OptionsValidationException>(() => farm.StartAsync(host =>
        {
            host.Configuration["MultiDc:Application"] = null;
            Add(host, feature);
        }));

        // UseMultiDcApplication refuses 'default' in the setting, so the step that keeps the keys must be the option.
        Assert.Contains("has no name", refusal.Message);
        Assert.Contains("options.Application = \"default\"", refusal.Message);
        Assert.Empty(await farm.KeysAsync());
    }

    [Theory]
    [InlineData("cache")]
    [InlineData("keys")]
    [InlineData("locks")]
    [InlineData("singleton")]
    [InlineData("settings")]
    public async Task No_feature_starts_if_the_configuration_contradicts_the_settings_file(string feature)
    {
        using var folder = new TemporaryFolder();
        var file = folder.File("multidc.json", """{ "MultiDc": { "Application": "bank" } }""");
        var refusal = await Assert.ThrowsAsync<OptionsValidationException>(() => farm.StartAsync(host =>
        {
            host.Configuration["MultiDc:Orleans:SettingsFile"] = file;
            Add(host, feature);
        }));

        Assert.Contains("('shop' and 'bank')", refusal.Message);
    }

    [Fact]
    public void Two_singleton_services_cannot_share_a_name()
    {
        var services = new ServiceCollection().AddMultiDcSingletonService<Idle>("a").AddMultiDcSingletonService<Idle>("b");
        Assert.Contains("Rename", Assert.Throws<ArgumentException>(() => services.AddMultiDcSingletonService<Idle>("a")).Message);
    }

    private object Add(HostApplicationBuilder host, string feature) => feature switch
    {
        "cache" => host.Services.AddMultiDcCache(),
        "keys" => host.Services.AddDataProtection().PersistKeysToMultiDc(),
        "locks" => host.Services.AddMultiDcLockProvider(),
        "singleton" => host.Services.AddMultiDcSingletonService<Idle>("idle"),
        "settings" => host.AddMultiDcConfiguration(),
        _ => new ConfigurationBuilder().AddMultiDc(farm.MultiDc.Client),
    };

    private sealed class Idle : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
