using System.Collections.Concurrent;

namespace MultiDc.ConsulClients.Tests.Support;

/// <summary>The real clients: those that infra/consul/tools.sh installs, and those of Debian.</summary>
internal static class Tools
{
    private static readonly ConcurrentDictionary<string, string?> Problems = new();

    /// <summary>Where tools.sh installs.</summary>
    public static string Folder { get; } = Environment.GetEnvironmentVariable("MULTIDC_CONSUL_TOOLS") ?? Path.Combine(
        Environment.GetEnvironmentVariable("XDG_CACHE_HOME")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache"),
        "multidc", "consul-tools");

    /// <summary>The folder with the programs of the newest PostgreSQL. Null if there is none.</summary>
    public static string? Postgres { get; } = Enumerable.Range(10, 30).Select(static version => $"/usr/lib/postgresql/{version}/bin")
        .LastOrDefault(static folder => File.Exists($"{folder}/initdb"));

    /// <summary>Installs a tool if tools.sh knows it. Says why it cannot be used, or null.</summary>
    public static string? FindProblem(string tool) => Problems.GetOrAdd(tool, static tool => tool switch
    {
        _ when !OperatingSystem.IsLinux() => "the clients are tested only on Linux",
        "consul" or "traefik" or "prometheus" or "opentofu" or "npm-consul" =>
            FailureOf("bash", Repository.PathOf("infra/consul/tools.sh"), tool),
        "postgresql" => Postgres is null ? InstallFromDebian(tool) : null,
        "python3-consul" => FailureOf("bash", "-c", "/usr/bin/python3 -c 'import consul'") is null ? null : InstallFromDebian(tool),
        _ => FailureOf("bash", "-c", $"PATH=$PATH:/usr/sbin command -v {tool}") is null ? null : InstallFromDebian(tool),
    });

    private static string InstallFromDebian(string package) => $"{package} is missing: install it from Debian";

    private static string? FailureOf(string program, params string[] arguments)
    {
        var result = new TestProcess(program, arguments).Run();
        return result.ExitCode == 0 ? null : result.Error.TrimEnd().Split('\n')[^1];
    }
}

/// <summary>A test that needs these tools, and curl and jq. It is skipped, with the reason, where one is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ToolsFactAttribute : FactAttribute
{
    public ToolsFactAttribute(params string[] needed)
    {
        Needed = ["curl", "jq", .. needed];
        Skip = Needed.Select(Tools.FindProblem).FirstOrDefault(static problem => problem is not null);
    }

    public string[] Needed { get; }
}
