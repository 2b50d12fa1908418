using System.Diagnostics;
using System.Globalization;
using System.Text.Json;

namespace MultiDc.Trials.Drills;

/// <summary>The datacenters that <c>infra/local/local.sh</c> has started, and the commands of that script.</summary>
internal sealed class LocalSystem(string script)
{
    private static readonly TimeSpan VerbPatience = TimeSpan.FromMinutes(4);

    /// <summary>The folder of the trial. Each silo has a folder in it.</summary>
    public string Folder { get; private set; } = "";

    /// <summary>Where replicas are stored: <c>rocksdb</c> or <c>postgres</c>.</summary>
    public string Store { get; private set; } = "";

    /// <summary>The silos of each datacenter.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Silos { get; private set; } = new Dictionary<string, IReadOnlyList<string>>();

    /// <summary>The datacenters that hold data. They have clients, and can lead shards.</summary>
    public IReadOnlyList<string> FullDatacenters { get; private set; } = [];

    /// <summary>The addresses of the sample web apps, by datacenter.</summary>
    public IReadOnlyDictionary<string, string> Shops { get; private set; } = new Dictionary<string, string>();

    /// <summary>The configured round-trip time from each datacenter to the nearest other one. Empty without a WAN.</summary>
    public IReadOnlyDictionary<string, double> NearestRoundTripMs { get; private set; } = new Dictionary<string, double>();

    /// <summary>True after <c>up --clocks</c>.</summary>
    public bool CanStepClocks { get; private set; }

    /// <summary>The file that controls each datacenter's disks. Empty without <c>up --gray</c>.</summary>
    public IReadOnlyDictionary<string, string> DiskControls { get; private set; } = new Dictionary<string, string>();

    /// <summary>The address of each datacenter's member of etcd. Empty without <c>up --etcd</c>.</summary>
    public IReadOnlyDictionary<string, string> EtcdUrls { get; private set; } = new Dictionary<string, string>();

    /// <summary>The datacenters that only vote.</summary>
    public IEnumerable<string> Witnesses => Datacenters.Except(FullDatacenters);

    public IEnumerable<string> Datacenters => Silos.Keys.Order(StringComparer.Ordinal);

    /// <exception cref="DrillFailedException">No datacenters are running.</exception>
    public async Task LookAsync(CancellationToken stop)
    {
        var status = await ReadStatusAsync(stop);
        (Folder, Store) = (status.Folder, status.Store);
        Silos = status.Datacenters.ToDictionary(
            static datacenter => datacenter.Name,
            static IReadOnlyList<string> (datacenter) => [.. datacenter.Silos.Select(static silo => silo.Name)]);
        FullDatacenters =
            [.. status.Datacenters.Where(static datacenter => !datacenter.Witness).Select(static datacenter => datacenter.Name).Order(StringComparer.Ordinal)];
        Shops = status.Datacenters.Where(static datacenter => datacenter.Shop is not null)
            .ToDictionary(static datacenter => datacenter.Name, static datacenter => datacenter.Shop!.Url!);
        DiskControls = status.Datacenters.Where(static datacenter => datacenter.DiskControl is not null)
            .ToDictionary(static datacenter => datacenter.Name, static datacenter => datacenter.DiskControl!);
        EtcdUrls = status.Datacenters.Where(static datacenter => datacenter.EtcdUrl is not null)
            .ToDictionary(static datacenter => datacenter.Name, static datacenter => datacenter.EtcdUrl!);
        CanStepClocks = status.Datacenters.All(static datacenter => datacenter.ClockOffsetSeconds is not null);
        NearestRoundTripMs = NearestOf(status.Wan?.Links ?? []);
    }

    /// <summary><c>running</c>, <c>paused</c> or <c>stopped</c>.</summary>
    public async Task<string> StateOfAsync(string silo, CancellationToken stop) => (await ReadStatusAsync(stop)).Datacenters
        .SelectMany(static datacenter => datacenter.Silos)
        .Single(each => each.Name == silo)
        .State;

    public async Task<IEnumerable<string>> FindStoppedAsync(CancellationToken stop) => (await ReadStatusAsync(stop)).Datacenters
        .SelectMany(static datacenter => datacenter.Silos)
        .Where(static silo => silo.State == "stopped")
        .Select(static silo => silo.Name);

    private async Task<Status> ReadStatusAsync(CancellationToken stop) =>
        JsonSerializer.Deserialize<Status>(await AskAsync(stop, "status", "--json"), JsonSerializerOptions.Web)!;

    private static Dictionary<string, double> NearestOf(WanLink[] links)
    {
        var delays = links.ToDictionary(static link => (link.From, link.To), static link => link.Rules.DelayMs);
        return links.GroupBy(static link => link.From)
            .ToDictionary(static from => from.Key, from => from.Min(link => delays[(link.From, link.To)] + delays[(link.To, link.From)]));
    }

    /// <summary>The configuration of a datacenter. Clients can use it too, because it lists all datacenters.</summary>
    public string ConfigurationOf(string datacenter) => Path.Combine(Folder, Silos[datacenter][0], "appsettings.json");

    /// <summary>A path in the clone that has the script.</summary>
    public string InClone(string path) => Path.GetFullPath(Path.Combine(script, "..", "..", "..", path));

    /// <summary>The id of a silo's latest process, which may have ended. 0 if there is none.</summary>
    public int ProcessIdOf(string silo)
    {
        try
        {
            return int.TryParse(File.ReadAllText(Path.Combine(Folder, $"{silo}.pid")).Split(' ')[0], out var id) ? id : 0;
        }
        catch (FileNotFoundException)
        {
            return 0;
        }
    }

    /// <summary>The resident memory of a silo's process in bytes. 0 if it does not run.</summary>
    public long ResidentBytesOf(string silo)
    {
        try
        {
            var process = ProcessIdOf(silo);
            var resident = File.ReadLines($"/proc/{process}/status").First(static line => line.StartsWith("VmRSS:", StringComparison.Ordinal));
            return long.Parse(resident.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture) * 1024;
        }
        catch (Exception exception) when (exception is IOException or InvalidOperationException)
        {
            return 0;
        }
    }

    /// <summary>The number of lines with a text in the logs of all silos.</summary>
    public int CountInLogs(string text) => Silos.Values.SelectMany(static silos => silos)
        .Sum(silo => File.ReadLines(Path.Combine(Folder, silo, "silo.log")).Count(line => line.Contains(text, StringComparison.Ordinal)));

    /// <summary>Runs a command of the script to its end.</summary>
    /// <exception cref="DrillFailedException">The command failed. The message comes from the script.</exception>
    public Task DoAsync(CancellationToken stop, params string[] verb) => AskAsync(stop, ["-q", .. verb]);

    /// <summary>Runs a command of the script and returns its output.</summary>
    public async Task<string> AskAsync(CancellationToken stop, params string[] verb)
    {
        using var process = Start(verb);
        process.StandardInput.Close();
        var (said, complained) = (process.StandardOutput.ReadToEndAsync(stop), process.StandardError.ReadToEndAsync(stop));
        try
        {
            await process.WaitForExitAsync(stop).WaitAsync(VerbPatience, stop);
            return process.ExitCode == 0 ? await said : throw new DrillFailedException($"local.sh {string.Join(' ', verb)} ended with {process.ExitCode}: {(await complained).Trim()}");
        }
        catch (TimeoutException)
        {
            process.Kill(entireProcessTree: true);
            throw new DrillFailedException($"local.sh {string.Join(' ', verb)} did not end within {VerbPatience.TotalMinutes:0} minutes");
        }
    }

    /// <summary>Starts a program in the network of a datacenter, with its standard input and output.</summary>
    public Process StartIn(string datacenter, params string[] program)
    {
        // Linux may divide the processors among sessions, and each server has one. Where latency is measured, each client needs one too.
        string[] session = DiskControls.Count > 0 ? ["setsid"] : [];
        return Start(["exec", datacenter, .. session, .. program]);
    }

    private Process Start(IReadOnlyList<string> arguments)
    {
        var start = new ProcessStartInfo(script) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true };
        foreach (var argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        try
        {
            return Process.Start(start)!;
        }
        catch (System.ComponentModel.Win32Exception exception)
        {
            throw new DrillFailedException(File.Exists(script)
                ? $"{script} cannot be run: {exception.Message}"
                : $"there is no {script}. Run the drill in the folder of the clone, or name local.sh with --script");
        }
    }

    // The part of "local.sh status --json" that is used.
    private sealed record Status(string Folder, string Store, StatusOfDatacenter[] Datacenters, Wan? Wan);

    private sealed record StatusOfDatacenter(
        string Name, bool Witness, StatusOfProcess[] Silos, StatusOfProcess? Shop, int? ClockOffsetSeconds, string? DiskControl,
        string? EtcdUrl);

    private sealed record StatusOfProcess(string Name, string State, string? Url);

    private sealed record Wan(WanLink[] Links);

    private sealed record WanLink(string From, string To, WanRules Rules);

    private sealed record WanRules(double DelayMs);
}

/// <summary>The drill could not continue, so there is no verdict.</summary>
internal sealed class DrillFailedException(string message) : Exception(message);
