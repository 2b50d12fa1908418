using System.Reflection;
using System.Text.Json.Nodes;
using MultiDc.Host.Tests.Running;

namespace MultiDc.Host.Tests.Tidy;

/// <summary>What we distribute names its commit, but a commit does not recompile a development build.</summary>
[Trait("Tier", "system")]
[Trait("Group", "scripts")]
public sealed class BuildVersionTests
{
    // "dotnet pack" and "dotnet publish" set the properties that begin with an underscore.
    [Theory]
    [InlineData("CI=false", false)]
    [InlineData("CI=true", false)]
    [InlineData("_IsPacking=true", true)]
    [InlineData("_IsPublishing=true", true)]
    [InlineData("_IsPacking=true;CI=true;EmbedCommit=false", false)]
    public async Task The_compiler_gets_the_commit_only_for_packing_and_publishing(string properties, bool getsCommit)
    {
        var msbuild = new TestProcess(
            TestProcess.Dotnet, "msbuild", Repository.PathOf("src", "MultiDc.Host"), "-target:GetAssemblyAttributes",
            $"-property:SourceRevisionId=c0ffee;{properties}", "-getProperty:InformationalVersion,EnableSourceLink");

        var values = JsonNode.Parse((await msbuild.RunAsync()).EnsureSuccess().Output)!["Properties"]!;

        Assert.Equal(getsCommit, values["InformationalVersion"]!.ToString().EndsWith("+c0ffee", StringComparison.Ordinal));
        Assert.Equal(getsCommit, bool.Parse(values["EnableSourceLink"]!.ToString()));
    }

    [Fact]
    public async Task The_command_prints_its_commit_unless_it_was_built_from_a_source_archive()
    {
        var version = AssemblyName.GetAssemblyName(RealCommand.Assembly).Version!.ToString(3);
        var commit = Path.Exists(Repository.PathOf(".git")) ? @"\+[0-9a-f]{40}" : "";

        var result = await new TestProcess(TestProcess.Dotnet, RealCommand.Assembly, "--version").RunAsync();

        Assert.Matches($"^{version}{commit}$", result.EnsureSuccess().Output.Trim());
    }
}
