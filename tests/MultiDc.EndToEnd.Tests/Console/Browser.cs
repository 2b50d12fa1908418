using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Console;

/// <summary>Chromium without a window, driven by the scripts beside this file.</summary>
internal static class Browser
{
    private static readonly string Scripts = Repository.PathOf("tests", "MultiDc.EndToEnd.Tests", "Console");

    private static readonly string? Chromium = Environment.GetEnvironmentVariable("MULTIDC_BROWSER") is { Length: > 0 } named
        ? Find(named)
        : Find("chromium") ?? Find("google-chrome");

    /// <summary>Why there is no browser here. Null if there is one.</summary>
    public static string? Missing { get; } =
        Chromium is null ? "no browser: install Debian's package chromium, or name one in MULTIDC_BROWSER"
        : Find("node") is null || Find("npm") is null ? "no Node.js, which drives the browser: install Node.js 26"
        : null;

    /// <summary>Runs a script, which must succeed. It leaves screenshots in the folder with the packages.</summary>
    public static Task LookAsync(string script, string url, ITestOutputHelper output, params string[] arguments) =>
        RunAsync(output, [script, $"{url}/", Chromium!, ".", .. arguments]);

    /// <summary>Lints these scripts and the script of the template's page, and checks the types of the latter.</summary>
    public static async Task LintAsync(ITestOutputHelper output)
    {
        var own = Directory.GetFiles(Scripts, "*.mjs").Select(static one => Path.GetFileName(one));
        await RunAsync(output, ["node_modules/eslint/bin/eslint.js", "cart.js", .. own]);
        await RunAsync(
            output, "node_modules/typescript/bin/tsc", "--noEmit", "--strict", "--allowJs", "--moduleDetection", "force", "cart.js");
    }

    private static async Task RunAsync(ITestOutputHelper output, params string[] arguments)
    {
        // After prepare.sh, this only copies the scripts.
        var folder = (await new TestProcess("bash", Path.Combine(Scripts, "install.sh")).RunAsync()).EnsureSuccess().Output.Trim();
        output.WriteLine((await new TestProcess("node", arguments) { Folder = folder }.RunAsync()).EnsureSuccess().All);
    }

    private static string? Find(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
        .Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists);
}

/// <summary>A test that needs a browser; skipped, with the reason, where there is none.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrowserFactAttribute : FactAttribute
{
    public BrowserFactAttribute() => Skip = Browser.Missing;
}
