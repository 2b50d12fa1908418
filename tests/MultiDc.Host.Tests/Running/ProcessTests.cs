using Microsoft.Extensions.DependencyInjection;
using MultiDc.Host.Running;
using MultiDc.Host.Silo;

namespace MultiDc.Host.Tests.Running;

/// <summary>What only a process of its own can show: signals, and a folder that another process holds.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "system")]
public sealed class ProcessTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Theory]
    [InlineData("TERM", true, 3)]
    [InlineData("HUP", false, 0)]
    public async Task A_silo_process_schedules_its_threads_holds_its_folder_and_stops_on_a_signal(string signal, bool batch, int policy)
    {
        var data = Path.Combine(folder.Path, "data");
        await using var process = Start(["run", .. RunningSilo.Settings(FreePorts.Find(), data, $"Silo:BatchScheduling={batch}")]);
        var serves = await process.WaitForLineAsync("serves on gateway");

        var threads = Directory.GetDirectories($"/proc/{process.Id}/task").Select(PolicyOf).OfType<(string Name, int Policy)>().ToArray();
        Assert.Contains(threads, static thread => thread.Name.StartsWith(".NET TP Worker", StringComparison.Ordinal));
        Assert.All(threads, thread => Assert.Equal((thread.Name, policy), thread));

        var (exitCode, _, error) = await RunningSilo.FailAsync(folder.Path, RunningSilo.Settings(FreePorts.Find(), data));
        Assert.Equal(73, exitCode);
        Assert.StartsWith($"multidc: data folder {data} is in use by another process: stop that one, or name another folder", error, StringComparison.Ordinal);

        await process.SignalAsync(signal);
        var ended = await process.WaitForExitAsync();
        Assert.Equal(0, ended.ExitCode);
        Assert.EndsWith($"{serves}\nsilo dc1/silo-1 has stopped\n", ended.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("multidc:", ended.Error, StringComparison.Ordinal);
    }

    /// <summary>Not by SIGABRT, which does not end the first process of a container.</summary>
    [Fact]
    public async Task A_silo_that_is_declared_dead_says_so_and_ends_with_75()
    {
        var (first, second) = (FreePorts.Find(), FreePorts.Find());
        string[] patient = ["Silo:ProbeTimeout=00:00:30", "Silo:MembershipRefreshPeriod=00:00:00.200"];
        var settings = RunningSilo.Settings(first, Path.Combine(folder.Path, "first"), patient).Where(static word => word != "--set")
            .Select(static one => one.Split('=', 2)).Select(static one => KeyValuePair.Create(one[0], (string?)one[1]));
        using var primary = await SiloHost.BuildAsync(RunConfiguration.Read(folder.Path, null, [.. settings]).Values, default);
        await primary.StartAsync();
        await using var process = Start([
            "run", .. RunningSilo.Settings(
                second, Path.Combine(folder.Path, "second"), [.. patient, "Silo:Name=second", $"Silo:PrimarySiloPort={first.Silo}"])]);
        try
        {
            await process.WaitForLineAsync("serves on");
            var table = primary.Services.GetRequiredService<Orleans.IMembershipTable>();
            for (var isWritten = false; !isWritten;)
            {
                var read = await table.ReadAllAsync(default);
                var (entry, etag) = read.Members.Single(static member => member.Item1.SiloName == "second");
                entry.Status = Orleans.Runtime.SiloStatus.Dead;
                isWritten = await table.UpdateRowAsync(entry, etag, read.Version.Next(), default);
            }

            var ended = await process.WaitForExitAsync();
            Assert.Equal(75, ended.ExitCode);
            Assert.Contains("multidc: the silo ends, because its cluster has declared it dead.", ended.Error, StringComparison.Ordinal);
        }
        finally
        {
            await process.DisposeAsync();
            await primary.StopAsync();
        }
    }

    /// <summary>On Windows, the code page of the console has the same effect as this locale.</summary>
    [Fact]
    public async Task Piped_output_is_utf8_whatever_the_locale()
    {
        var file = folder.File("é中.json", """{ "Silo": { "é中": 1 } }""");
        var ended = await new TestProcess("dotnet", RealCommand.Assembly, "run", "--config", file)
        {
            Folder = folder.Path,
            Environment = { ["LC_ALL"] = "en_US.ISO-8859-1" },
        }.RunAsync();
        Assert.Contains("é中.json", ended.Output, StringComparison.Ordinal);
        Assert.Contains("Silo:é中 is not a setting", ended.Error, StringComparison.Ordinal);
    }

    // proc(5): the name in brackets, then the fields from the third on; the policy is the 41st. Null: the thread has ended.
    private static (string Name, int Policy)? PolicyOf(string thread)
    {
        try
        {
            var stat = File.ReadAllText(Path.Combine(thread, "stat"));
            return (stat[(stat.IndexOf('(') + 1)..stat.LastIndexOf(')')], int.Parse(stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[38]));
        }
        catch (IOException)
        {
            return null;
        }
    }

    // Under nohup, the child would inherit that SIGHUP is ignored.
    private RunningProcess Start(string[] arguments) =>
        new TestProcess("env", ["--default-signal=HUP", "dotnet", RealCommand.Assembly, .. arguments]) { Folder = folder.Path }.Start();
}
