using System.CommandLine;
using System.CommandLine.Invocation;
using System.Reflection;

namespace MultiDc.Host;

/// <summary>Prints the version and the commit for <c>multidc --version</c>.</summary>
internal sealed class VersionAction : SynchronousCommandLineAction
{
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        // The project file writes this setting. A build from a source archive has no commit, and therefore no setting.
        var version = AppContext.GetData("MultiDc.Version") as string
            ?? typeof(VersionAction).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;
        parseResult.InvocationConfiguration.Output.WriteLine(version);
        return 0;
    }
}
