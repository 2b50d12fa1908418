namespace MultiDc.Host.Tests.Tidy;

/// <summary>A copy of the test scripts with the empty projects Host and Server, in which fake-dotnet.sh stands in for the SDK.</summary>
internal sealed class RunSandbox : IDisposable
{
    private const string Setup = """
        mkdir -p bin docs src infra/local tests/scripts tests/MultiDc.{Host,Server}.Tests
        cp "$0"/infra/functions.sh infra
        cp "$0"/infra/local/runtime.sh infra/local
        cp "$0"/tests/*.sh tests
        cp "$0"/tests/scripts/*.* tests/scripts
        install "$0"/tests/MultiDc.Host.Tests/Tidy/fake-dotnet.sh bin/dotnet
        touch .editorconfig Directory.Build.props MultiDc.sln global.json README.md
        for script in install precompile lint-workflows; do echo '#!/bin/sh' >tests/scripts/$script.sh; done
        echo 'all_projects() { printf "%s\n" Host Server; }' >>tests/scripts/steps.sh
        for name in Host Server; do
            touch tests/MultiDc.$name.Tests/Tests.csproj
            echo "echo prepare $name >>calls" >tests/MultiDc.$name.Tests/prepare.sh
        done
        printf 'Trait("%s", "%s")' Check true Orleans internals >tests/MultiDc.Host.Tests/Tests.cs
        """;

    private readonly TemporaryFolder folder = new();

    public RunSandbox() => new TestProcess("bash", "-ec", Setup, Repository.Root) { Folder = folder.Path }.Run().EnsureSuccess();

    /// <summary>The variables of the next runs. fake-dotnet.sh describes those that decide how the tests end.</summary>
    public Dictionary<string, string?> Environment { get; } = new() { ["CI"] = null, ["MULTIDC_FIRST_SEED"] = null, ["TEST_LANES"] = "1" };

    /// <summary>The builds, preparations and test processes of the last run.</summary>
    public string[] Calls => File.ReadAllLines(folder.File("calls"));

    public string[] Tests => [.. Calls.Where(static call => call.StartsWith("test ", StringComparison.Ordinal))];

    /// <summary>Runs a command line, checks its exit code, and returns all that it printed.</summary>
    public async Task<string> RunAsync(string command, int exitCode)
    {
        Environment["CALLS"] = folder.File("calls", "");
        var bash = new TestProcess("bash", "-c", $"PATH=$PWD/bin:$PATH; {command}") { Folder = folder.Path, Environment = Environment };
        var result = await bash.RunAsync();
        Assert.True(result.ExitCode == exitCode, result.ToString());
        return result.All;
    }

    public void Dispose() => folder.Dispose();
}
