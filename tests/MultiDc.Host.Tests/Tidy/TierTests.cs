namespace MultiDc.Host.Tests.Tidy;

/// <summary>A test without a tier is in the quick one. So whoever starts a silo or a process must choose: see tests/README.md.</summary>
[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class TierTests
{
    private const string Cluster = "[Trait(\"Tier\", \"cluster\")]\n";
    private const string Quick = "[Trait(\"Tier\", \"quick\")]\n";
    private const string Class = "public sealed class A\n{\n    [Fact]\n    public void B() => ";

    [Fact]
    public void Whatever_starts_a_silo_or_a_process_has_a_tier()
    {
        var projects = Directory.GetDirectories(Repository.PathOf("tests"), "*.Tests");
        Assert.NotEmpty(projects);
        var problems = projects
            .SelectMany(static project => TierRules.Check(SourcesOf(project)), static (project, problem) => $"{project}: {problem}")
            .ToArray();
        Assert.True(problems.Length == 0, string.Join('\n', problems));
    }

    [Theory]
    [InlineData(Class + "Add(1, 2);", null)]
    [InlineData(Class + "Process.Start(x);", "A starts")]
    [InlineData(Class + "MultiDcTestCluster.StartAsync();", "A starts")]
    [InlineData(Class + "builder.UseOrleans(x).Build();", null)]
    [InlineData(Class + "builder.UseOrleans(x).Build().StartAsync();", "A starts")]
    [InlineData(Class + "C.Go();\n}\ninternal class C { D d; }\ninternal class D { void E() => Process.Start(x); }", "A starts")]
    [InlineData(Quick + Class + "Process.Start(x);", null)]
    [InlineData(Cluster + "public class Z;\n" + Class + "Process.Start(x);", "A starts")]
    [InlineData(Class + "Add();\n    " + Cluster + "    public void F() => Process.Start(x);", "A starts")]
    [InlineData("[assembly: AssemblyTrait(\"Tier\", \"system\")]\n" + Class + "Process.Start(x);", null)]
    [InlineData("[Trait(\"Tier\", \"slow\")]\n" + Class + "Add();", "there is no tier 'slow'")]
    public void The_rules_see_what_a_class_starts(string source, string? problem) =>
        Assert.Equal(problem, TierRules.Check([source]).SingleOrDefault()?[..(problem?.Length ?? 0)]);

    private static string[] SourcesOf(string project) =>
    [
        .. Directory.EnumerateFiles(project, "*.cs", SearchOption.AllDirectories)
            .Where(file => Path.GetRelativePath(project, file).Split(Path.DirectorySeparatorChar)[0] is not ("bin" or "obj"))
            .Select(File.ReadAllText),
    ];
}
