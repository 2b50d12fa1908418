using MultiDc.EndToEnd.Tests.Walk;

namespace MultiDc.EndToEnd.Tests.Samples;

/// <summary>Reads the README of a sample. Its commands use what is built, and keep their data in the home folder.</summary>
internal static class SamplePage
{
    public static IReadOnlyList<Step> StepsOf(string project, string heading)
    {
        var folder = Repository.PathOf("src", "samples", project);
        var run = $"dotnet run --project src/samples/{project}";
        var built = $"RunWorkingDirectory=$HOME ASPNETCORE_CONTENTROOT='{folder}' {run} -c Release --no-build";
        return [.. PageWalk.StepsOf(Path.Combine(folder, "README.md"), heading).Select(step => step.Text switch
        {
            var text when text.StartsWith(run, StringComparison.Ordinal) => new Step(
                built + text[run.Length..].Replace(" --no-build", "", StringComparison.Ordinal)
                + (text.EndsWith('&') ? "" : " > ~/sample.log 2>&1 &"),
                IsProgram: false),
            var text when text.StartsWith("infra/local/local.sh up", StringComparison.Ordinal) => new($"{text} --no-build", false),
            _ => step,
        })];
    }

    /// <summary>A command of the test's own.</summary>
    public static Step[] Command(string text) => [new(text, IsProgram: false)];
}
