using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Tests.Running;

public sealed class MemoryPlanTests
{
    private const long MiB = 1 << 20;
    private static readonly ProcessMemory Machine = new(16_384 * MiB, 16_384 * MiB);

    [Theory]
    [InlineData(640)]
    [InlineData(1024)]
    [InlineData(2048)]
    [InlineData(4096)]
    [Trait("Check", "true")]
    public void A_container_is_divided_like_a_set_limit_and_as_the_manual_says(long limitMiB)
    {
        MemoryPlan[] plans = [MemoryPlan.Of(Machine, new(limitMiB * MiB)), MemoryPlan.Of(Container(limitMiB), new())];
        Assert.All(plans, plan => Assert.Contains(
            $"| {limitMiB} | {plan.HeapBytes / MiB} | {plan.CacheBytes / MiB} | 200 | {plan.SlackBytes / MiB} |",
            Repository.Read("docs", "operate", "memory.md"), StringComparison.Ordinal));
    }

    [Fact]
    public void What_is_accepted_fits_the_limit_and_keeps_every_setting()
    {
        var random = new Random(1);
        for (var i = 0; i < 5000; i++)
        {
            var limit = random.NextInt64(MemoryPlan.LeastLimitBytes, Machine.TotalBytes);
            var (heap, cache, log) = (Perhaps(limit), Perhaps(limit), Perhaps(limit));
            var process = heap is { } chosen ? Machine with { HeapBytes = chosen, IsHeapChosen = true } : Machine;
            var plan = MemoryPlan.Of(process, new(limit, cache, log));

            Assert.Equal((heap ?? plan.HeapBytes, cache ?? plan.CacheBytes), (plan.HeapBytes, plan.CacheBytes));
            Assert.True(plan.IsDivided || (plan.Problem is not null && (heap ?? cache ?? log) is not null), $"case {i}");
            Assert.True(!plan.IsDivided || (plan.SlackBytes >= limit / 10 && plan.LogBytes < plan.HeapBytes), $"case {i}: {plan}");
            plan.SizeStore(new() { Folder = "any", ClusterId = "any" }).Validate();
        }

        long? Perhaps(long most) => random.Next(3) == 0 ? random.NextInt64(16 * MiB, most) : null;
    }

    [Fact]
    public void Without_a_set_limit_a_chosen_heap_and_an_application_keep_their_budgets()
    {
        ProcessMemory[] processes = [Container(1024) with { IsHeapChosen = true }, Container(1024) with { IsOwn = false }];
        Assert.All(processes.Select(static process => Read(process)), static options => Assert.Equal(
            (768 * MiB, 192 * MiB, 96 * MiB, 96 * MiB),
            (options.Memory.HeapBytes, options.LogMemoryBytes, options.RefillLogBytes, options.StoreCacheBytes)));
    }

    [Theory]
    [InlineData(512, "Weight", 1, "is too small: a silo needs at least 671088640 bytes (640 MiB)")]
    [InlineData(1024, "StoreCacheBytes", 600 * MiB, "has no room for a heap of 256 MiB, a cache of 600 MiB (StoreCacheBytes)")]
    [InlineData(1024, "LogMemoryBytes", 400 * MiB, "leaves a heap of 541 MiB")]
    public void What_does_not_fit_is_refused_only_if_the_limit_is_set(long limitMiB, string setting, long value, string reason)
    {
        var container = Container(limitMiB);
        var plan = Read(container, (setting, value)).Memory;
        Assert.Equal(container.HeapBytes, plan.HeapBytes);
        Assert.StartsWith(reason, plan.Problem, StringComparison.Ordinal);

        var refusal = Assert.Throws<OptionsValidationException>(
            () => Read(container, (setting, value), ("MemoryLimitBytes", limitMiB * MiB)));
        Assert.Contains($"MemoryLimitBytes {limitMiB * MiB} {reason}", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(-1, "is too small")]
    [InlineData(long.MinValue, "is too small")]
    [InlineData(long.MaxValue, "is more than the 1024 MiB")]
    [InlineData(1024 * MiB, "a heap of 768 MiB (DOTNET_GCHeapHardLimit)")]
    public void A_limit_that_the_process_cannot_keep_is_refused(long limit, string reason) => Assert.Contains(
        reason, MemoryPlan.Of(Container(1024) with { IsHeapChosen = true }, new(limit)).Problem, StringComparison.Ordinal);

    [Fact]
    public void Budgets_that_are_not_configured_follow_a_limit_that_is_set_in_code()
    {
        var options = Read(Machine, ("RefillLogBytes", 5));
        options.MemoryLimitBytes = 2048 * MiB;
        Assert.Equal((1233 * MiB / 4, 410 * MiB, 5L), (options.LogMemoryBytes, options.StoreCacheBytes, options.RefillLogBytes));
    }

    [Fact]
    public void With_PostgreSQL_the_heap_gets_the_part_of_the_cache() =>
        Assert.Equal(721 * MiB, Read(Container(1024) with { HasCache = false }).Memory.HeapBytes);

    private static ProcessMemory Container(long limitMiB) => new(limitMiB * MiB, limitMiB * MiB / 4 * 3) { IsOwn = true };

    private static MultiDcOptions Read(ProcessMemory process, params (string Name, long Value)[] settings) => SiloSettings.Read(
        new ConfigurationBuilder()
            .AddInMemoryCollection(settings.Select(static one => KeyValuePair.Create($"MultiDc:{one.Name}", (string?)$"{one.Value}")))
            .Build(),
        options => options.Process = process).Options;
}
