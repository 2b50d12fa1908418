namespace MultiDc.Host.Tests.Running;

/// <summary>The memory limit in a process of its own, with the real garbage collector.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "system")]
public sealed class MemoryLimitTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task The_collector_keeps_its_part_and_the_metrics_show_the_limit()
    {
        var web = $"127.0.0.1:{FreePorts.Find().Gateway}";
        await using var silo = Start(new() { ["MULTIDC_MultiDc__MemoryLimitBytes"] = "1073741824", ["MULTIDC_Web__Address"] = web });
        await silo.WaitForLineAsync("serves on gateway");
        Assert.Contains("memory: 1024 MiB (MemoryLimitBytes): heap 541, store's cache 180, runtime 200, slack 103", silo.Lines);

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var metrics = await http.GetStringAsync(new Uri($"http://{web}/metrics"));
        Assert.Contains($"\nmultidc_process_heap_limit_bytes {541 << 20}\n", metrics, StringComparison.Ordinal);
        Assert.Contains("\nmultidc_process_memory_limit_bytes 1073741824\n", metrics, StringComparison.Ordinal);
        Assert.Matches("\nmultidc_store_memory_bytes [1-9]", metrics);
    }

    /// <summary>.NET takes the first variable for a container's limit. Large machines have another percentage than the usual 90.</summary>
    [Fact]
    public async Task The_limit_of_a_container_is_the_default()
    {
        await using var silo = Start(new() { ["DOTNET_GCTotalPhysicalMemory"] = "0x80000000", ["DOTNET_GCHighMemPercent"] = "0x61" });
        Assert.StartsWith(
            "memory: 2048 MiB (the container's limit): heap 1233,", await silo.WaitForLineAsync("memory:"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_heap_that_contradicts_the_limit_is_78_and_leaves_no_folder_behind()
    {
        await using var silo = Start(
            new() { ["MULTIDC_MultiDc__MemoryLimitBytes"] = "1073741824", ["DOTNET_GCHeapHardLimit"] = "0x30000000" });
        var ended = await silo.WaitForExitAsync();
        Assert.Equal(78, ended.ExitCode);
        Assert.Contains("has no room for a heap of 768 MiB (DOTNET_GCHeapHardLimit)", ended.Error, StringComparison.Ordinal);
        Assert.Empty(Directory.GetDirectories(folder.Path));
    }

    private RunningProcess Start(Dictionary<string, string?> variables) => new TestProcess(
        "dotnet", [RealCommand.Assembly, "run", .. RunningSilo.Settings(FreePorts.Find(), Path.Combine(folder.Path, "data"))])
    {
        Folder = folder.Path,
        Environment = variables,
    }.Start();
}
