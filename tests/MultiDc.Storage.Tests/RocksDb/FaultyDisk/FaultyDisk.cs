namespace MultiDc.Storage.Tests;

/// <summary>Runs <see cref="FaultyDiskProgram"/> over a disk that fails on request: faultydisk.c, compiled when it is first needed.</summary>
internal static class FaultyDisk
{
    private static readonly Lazy<string> Library = new(Compile);

    /// <summary>Why it cannot be had here; null when it can.</summary>
    public static string? Missing { get; } = OperatingSystem.IsLinux()
        ? TestProcess.IsOnPath("gcc") ? null : "gcc is not installed; tests/run.sh --all installs it as root"
        : "LD_PRELOAD is Linux's";

    /// <summary>Runs the story in another process; what it printed, line by line, and how it ended.</summary>
    public static async Task<(int Code, string[] Said)> RunAsync(string story, string fault, string folder)
    {
        var process = OtherProcess.Of("faulty-disk", story, fault, folder);
        process.Environment["LD_PRELOAD"] = Library.Value;
        process.Environment[FaultyDiskProgram.ControlVariable] = folder + ".faults";
        var ended = await process.RunAsync();
        await Console.Error.WriteAsync(ended.Error);
        return (ended.ExitCode, ended.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    private static string Compile()
    {
        var library = Path.Combine(AppContext.BaseDirectory, "faultydisk.so");
        var source = Path.Combine(AppContext.BaseDirectory, "RocksDb", "FaultyDisk", "faultydisk.c");
        new TestProcess("gcc", "-shared", "-fPIC", "-O2", "-Wall", "-o", library, source).Run().EnsureSuccess();
        return library;
    }
}

/// <summary>A test that needs <see cref="FaultyDisk"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class FaultyDiskTheoryAttribute : TheoryAttribute
{
    public FaultyDiskTheoryAttribute() => Skip = FaultyDisk.Missing;
}

/// <summary>A test that needs <see cref="FaultyDisk"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class FaultyDiskFactAttribute : FactAttribute
{
    public FaultyDiskFactAttribute() => Skip = FaultyDisk.Missing;
}
