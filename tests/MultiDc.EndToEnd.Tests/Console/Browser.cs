using System.Diagnostics;
using System.Reflection;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Console;

/// <summary>Chromium without a window, driven by the scripts beside this file.</summary>
internal static class Browser
{
    /// <summary>Where the packages are, and the screenshots.</summary>
    public static readonly string Folder = Path.Combine(Path.GetTempPath(), $"multidc-browser-{Environment.UserName}");

    /// <summary>The folder of the repository.</summary>
    public static readonly string Clone = typeof(Browser).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
        .Single(static a => a.Key == "Clone").Value!.Replace('\\', '/');

    private static readonly string Script = Path.Combine(Clone, "tests", "MultiDc.EndToEnd.Tests", "Console");

    private static readonly string? Chromium = Find("chromium") ?? Find("google-chrome");

    /// <summary>Why there is no browser here. Null if there is one.</summary>
    public static string? Missing { get; } =
        Chromium is null ? "no browser: install Debian's package chromium"
        : Find("node") is null || Find("npm") is null ? "no Node.js, which drives the browser: install Debian's packages nodejs and npm"
        : Install();

    /// <summary>Runs a script, which must succeed. It leaves screenshots in the folder with the packages.</summary>
    public static Task LookAsync(string script, string url, ITestOutputHelper output) =>
        RunAsync(output, script, $"{url}/", Chromium!, Folder);

    public static Task LintAsync(ITestOutputHelper output) => RunAsync(
        output, ["node_modules/eslint/bin/eslint.js", .. Directory.GetFiles(Script, "*.mjs").Select(static one => Path.GetFileName(one))]);

    private static async Task RunAsync(ITestOutputHelper output, params string[] arguments)
    {
        using var node = Start("node", arguments);
        var said = string.Concat(await Task.WhenAll(node.StandardOutput.ReadToEndAsync(), node.StandardError.ReadToEndAsync()));
        await node.WaitForExitAsync();
        Assert.True(node.ExitCode == 0, said);
        output.WriteLine(said);
    }

    // The packages are kept between runs. Their versions are in package-lock.json.
    private static string? Install()
    {
        Directory.CreateDirectory(Folder);
        foreach (var file in Directory.GetFiles(Script).Where(static file => Path.GetExtension(file) != ".cs"))
        {
            File.Copy(file, Path.Combine(Folder, Path.GetFileName(file)), overwrite: true);
        }

        using var npm = Start("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline");
        var said = npm.StandardOutput.ReadToEndAsync();
        var error = npm.StandardError.ReadToEnd();
        npm.WaitForExit();
        return npm.ExitCode == 0 ? null : $"npm cannot install what drives the browser: {error}{said.Result}".ReplaceLineEndings(" ");
    }

    private static Process Start(string program, params string[] arguments) => Process.Start(new ProcessStartInfo(program, arguments)
    {
        WorkingDirectory = Folder, RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
    })!;

    private static string? Find(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
        .Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists);
}

/// <summary>A test that needs a browser; skipped, with the reason, where there is none.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrowserFactAttribute : FactAttribute
{
    public BrowserFactAttribute() => Skip = Browser.Missing;
}
