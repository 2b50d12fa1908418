namespace MultiDc.KnownBugs;

/// <summary>
/// A copy of the product, the simulator and the test projects that show bugs, with all bugs planted and asleep: the environment variable
/// <see cref="ActiveVariable"/> of a process wakes one. Copied and built again only where something has changed.
/// </summary>
internal sealed class TestBuild(Repository repository, IReadOnlyList<KnownBugFile> bugs)
{
    public const string ActiveVariable = "MULTIDC_KNOWN_BUG";

    private const string SimulationProject = "tests/MultiDc.Simulation";

    private const string AllFile = "All.proj";

    // In each of these namespaces; the others see the first.
    private static readonly string[] Homes = ["MultiDc.Raft", "MultiDc.Client", "MultiDc.Routing"];

    private static string KnownBugClassOf(string home) => $$"""
        namespace {{home}};

        /// <summary>Which known bug this process has, if any. Only in the test build.</summary>
        public static class KnownBug
        {
            public static string? Active = System.Environment.GetEnvironmentVariable("{{ActiveVariable}}");

            public static bool Is(string id) => id == Active;
        }

        """;

    // Takes the place of the simulator's own, see SimulatorProcess.
    private static readonly string SimulatorProgram = $$"""
        using MultiDc.Simulation;

        if (args.Length > 0)
        {
            return SimulationCommand.Create().Parse(args).Invoke();
        }

        Console.SetError(Console.Out);
        while (Console.ReadLine()?.Split(' ', 2) is [var bug, var command])
        {
            {{string.Concat(Homes.Select(static home => $"{home}.KnownBug.Active = "))}}bug;
            Console.WriteLine("{{SimulatorProcess.EndMark}}" + SimulationCommand.Create().Parse(command).Invoke());
        }

        return 0;

        """;

    private static readonly string[] Everything =
    [
        "global.json", ".editorconfig", "Directory.Build.props", "Directory.Packages.props", "tests/Directory.Build.props", "src",
        SimulationProject, "tests/MultiDc.Testing", "tests/Shared",
    ];

    public string Folder => repository.TestBuildFolder;

    /// <summary>The simulator's program.</summary>
    public string Simulator => Path.Combine(Folder, "tests", "MultiDc.Simulation", "bin", "Release", "net11.0", "MultiDc.Simulation.dll");

    // There from a good build until the next change of the copy.
    private string BuiltMark => Path.Combine(Folder, "obj", "built");

    private IEnumerable<string> TestProjects => bugs.Select(static bug => bug.TestProject).OfType<string>().Distinct();

    /// <summary>Brings the copy up to date and builds it: the simulator and, unless told otherwise, the tests that show bugs.</summary>
    public async Task MakeAsync(TextWriter output, bool withTests = true)
    {
        if (PlantedSources.FindDrift(repository, bugs) is { Count: > 0 } drifted)
        {
            throw new KnownBugException(string.Join('\n', drifted));
        }

        Copy();
        string[] projects = [SimulationProject, .. TestProjects.Where(_ => withTests)];
        WriteIfOther(AllFile, All(projects));
        if (File.Exists(BuiltMark))
        {
            return;
        }

        output.WriteLine($"building {string.Join(", ", projects)} with {bugs.Count} bugs");
        var (code, said) = await Child.RunAsync(
            "dotnet",
            [
                "build", Path.Combine(Folder, AllFile), "--configuration", "Release", "--verbosity", "quiet", "--nologo", "-clp:NoSummary",
                "-p:RestoreLockedMode=true", "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false",
                "-p:GenerateDocumentationFile=false", "-p:DebugType=none", "-p:SatelliteResourceLanguages=en",
            ],
            Folder);
        if (code != 0)
        {
            throw new KnownBugException($"the test build does not compile:\n{said}");
        }

        await File.WriteAllTextAsync(BuiltMark, "");
    }

    // Builds all of them in one go.
    private static string All(IEnumerable<string> projects) => $"""
        <Project DefaultTargets="Build">
          <ItemGroup>
            <Wanted Include="{string.Join(';', projects.Select(static folder => $"{folder}/{Path.GetFileName(folder)}.csproj"))}" />
          </ItemGroup>
          <Target Name="Restore"><MSBuild Projects="@(Wanted)" Targets="Restore" /></Target>
          <Target Name="Build"><MSBuild Projects="@(Wanted)" BuildInParallel="true" /></Target>
        </Project>

        """;

    private void Copy()
    {
        Directory.CreateDirectory(Path.GetDirectoryName(BuiltMark)!);
        var planted = PlantedSources.Plant(repository, bugs).ToDictionary();
        planted.Add($"{SimulationProject}/Program.cs", SimulatorProgram);
        var wanted = new HashSet<string> { AllFile };
        foreach (var file in Everything.Concat(TestProjects).Distinct().SelectMany(FilesOf))
        {
            wanted.Add(file);
            if (planted.TryGetValue(file, out var text))
            {
                WriteIfOther(file, text);
            }
            else
            {
                CopyIfNewer(file);
            }
        }

        foreach (var home in Homes)
        {
            var file = home == "MultiDc.Routing" ? "src/MultiDc.Client/Routing/KnownBug.cs" : $"src/{home}/KnownBug.cs";
            wanted.Add(file);
            WriteIfOther(file, KnownBugClassOf(home));
        }

        foreach (var gone in FilesBelow(Folder).Where(file => !wanted.Contains(file)).ToArray())
        {
            File.Delete(BuiltMark);
            File.Delete(Path.Combine(Folder, gone));
        }
    }

    private IEnumerable<string> FilesOf(string path)
    {
        var full = repository.PathOf(path);
        return File.Exists(full) ? [path] : FilesBelow(full).Select(file => $"{path}/{file}");
    }

    /// <summary>All files below a folder that no build made, by their paths from it.</summary>
    private static IEnumerable<string> FilesBelow(string folder) => new DirectoryInfo(folder).EnumerateFileSystemInfos()
        .Where(static entry => entry.Name is not ("bin" or "obj" or "TestResults" or "node_modules"))
        .SelectMany(static entry =>
            entry is DirectoryInfo ? FilesBelow(entry.FullName).Select(file => $"{entry.Name}/{file}") : [entry.Name]);

    private void WriteIfOther(string file, string text)
    {
        var copy = Prepare(file);
        if (!File.Exists(copy) || File.ReadAllText(copy) != text)
        {
            File.Delete(BuiltMark);
            File.WriteAllText(copy, text);
        }
    }

    private void CopyIfNewer(string file)
    {
        var (original, copy) = (repository.PathOf(file), Prepare(file));
        if (!File.Exists(copy) || !File.ReadAllBytes(original).AsSpan().SequenceEqual(File.ReadAllBytes(copy)))
        {
            File.Delete(BuiltMark);
            File.Copy(original, copy, overwrite: true);
            File.SetLastWriteTimeUtc(copy, TimeProvider.System.GetUtcNow().UtcDateTime);
        }
    }

    private string Prepare(string file)
    {
        var copy = Path.Combine(Folder, file);
        Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
        return copy;
    }
}
