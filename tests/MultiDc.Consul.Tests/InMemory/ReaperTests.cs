using MultiDc.Consul.Services;

namespace MultiDc.Consul.Tests.InMemory;

/// <summary>The gateway is in dc1, and runs no checks. The tests write what other gateways have left.</summary>
public sealed class ReaperTests : MemoryTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Instances_that_no_silo_could_hear_or_check_stay_for_three_days_and_each_removal_is_logged()
    {
        var begunAt = Memory.Time.GetUtcNow();
        await AddAsync("dc1", "unchecked", CheckKind.Http);
        await AddAsync("dc3", "unchecked", CheckKind.Http);
        await AddAsync("dc3", "unheard", CheckKind.Ttl);
        await AddAsync("dc1", "silent", CheckKind.Ttl);
        await AddAsync("dc3", "which-failed", CheckKind.Ttl, CheckStatus.Critical);
        Assert.Equal("unchecked unchecked unheard", await LeftAsync(Minute / 6, 3));
        Assert.Equal("", await LeftAsync(TimeSpan.FromHours(8), 0));
        Assert.InRange((Memory.Time.GetUtcNow() - begunAt).TotalHours, 72, double.MaxValue);
        await Wait.UntilAsync("five warnings", () => Memory.Gateway.Log.Lines.Count(IsRemoval) == 5);

        static bool IsRemoval(string line) => line.Contains("is deregistered") && line.Contains("Warning");
    }

    [Fact]
    public async Task Dead_instances_go_although_they_are_the_majority()
    {
        await AddAsync("dc1", "alive", CheckKind.Http, CheckStatus.Passing);
        await Task.WhenAll(Enumerable.Range(0, 3).Select(number => AddAsync("dc1", $"dead{number}", CheckKind.Http, CheckStatus.Critical)));
        await AddAsync("dc1", "silent", CheckKind.Ttl);
        var left = await Memory.AdvanceUntilAsync("the last one goes", Minute / 6, IdsAsync, static ids => !ids.Contains("silent"));
        Assert.Equal("alive", left);
    }

    [Fact]
    public async Task An_instance_outlives_its_silo_beside_a_running_one()
    {
        const string check = """ "Check":{"TTL":"10s","DeregisterCriticalServiceAfter":"1m"} """;
        await using (var stopped = await Gateway.StartAsync(Memory.Store.Client, Memory.Time))
        {
            await stopped.Api.RegisterAsync($$"""{"Name":"w","ID":"orphan",{{check}}}""");
        }

        await Api.RegisterAsync($$"""{"Name":"w","ID":"silent",{{check}}}""");
        Assert.Equal("orphan", await LeftAsync(Minute / 6, 1));
    }

    [Fact]
    public async Task The_silo_that_has_heard_the_last_report_judges_the_silence()
    {
        const string check = """ "Check":{"TTL":"10s","DeregisterCriticalServiceAfter":"1m"} """;
        await using (var stopped = await Gateway.StartAsync(Memory.Store.Client, Memory.Time))
        {
            await stopped.Api.RegisterAsync($$"""{"Name":"w","ID":"moved-here",{{check}}}""");
            await Api.RegisterAsync($$"""{"Name":"w","ID":"moved-away",{{check}}}""");
            await stopped.Api.GivenAsync("/v1/agent/check/pass/service:moved-away");
        }

        await Api.GivenAsync("/v1/agent/check/pass/service:moved-here");
        Assert.Equal("moved-away", await LeftAsync(Minute / 6, 1));

        // A restart must not forget it.
        var stored = await Memory.Store.Client.ScanAsync("consul", "service/").SingleAsync();
        Assert.DoesNotContain($":{new Uri(Api.Address).Port}\"", System.Text.Encoding.UTF8.GetString(stored.Value.Span));
    }

    private Task<string> LeftAsync(TimeSpan step, int most) => Memory.AdvanceUntilAsync(
        $"{most} are left", step, IdsAsync, ids => ids.Split(' ', StringSplitOptions.RemoveEmptyEntries).Length <= most);

    private async Task<string> IdsAsync() =>
        string.Join(' ', (await Memory.Store.Client.ListServicesAsync("w")).Select(static one => one.Id).Order());

    private async Task AddAsync(string datacenter, string id, CheckKind kind, CheckStatus? status = null)
    {
        var probe = kind == CheckKind.Ttl ? null : new Probe("http://127.0.0.1/");
        var one = new Registration(datacenter, datacenter, "w", id)
        {
            Checks = [new(id, id, kind) { Interval = Minute, Timeout = Minute, DeregisterAfter = Minute, Probe = probe }],
        };
        Grains.WriteOperation[] result = status is { } known ? [CheckResult.Of(known, "").Put(one.Key, id, null)] : [];
        Assert.IsType<AppliedBatch>(await Memory.Store.Client.BatchAsync("consul", [], [Do.PutBytes(one.Key, one.ToBytes()), .. result]));
    }
}
