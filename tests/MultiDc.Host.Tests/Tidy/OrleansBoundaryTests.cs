using System.Text.RegularExpressions;

namespace MultiDc.Host.Tests.Tidy;

/// <summary>Keeps the code that a new version of Orleans can break in a few known places.</summary>
[Trait("Check", "true")]
public sealed partial class OrleansBoundaryTests
{
    // Source text does not show whose type is inspected. These inspect the application's types, or their own.
    private static readonly string[] OtherReflection =
    [
        "MultiDc.Client/Values/",
        "MultiDc.OrleansProviders/GlobalGrains/Following/GrainClasses.cs",
        "MultiDc.OrleansProviders/GrainStorage/Json/",
        "MultiDc.OrleansProviders/GrainStorage/Serialization/",
        "MultiDc.OrleansProviders/Queries/Fingerprints/",
        "MultiDc.Server/Access/AccessRules.cs",
        "MultiDc.Server/Serving/DirectCall.cs",
    ];

    [Fact]
    public void Only_the_OrleansInternals_folders_use_hidden_members_or_look_types_up_by_name()
    {
        string[] uses =
        [
            .. from line in SourceLines()
               where !line.File.Contains("/OrleansInternals/", StringComparison.Ordinal) && !OtherReflection.Any(line.File.StartsWith)
               where UsesInternals(line.Text)
               select $"{line.File}: {line.Text}",
        ];
        Assert.True(
            uses.Length == 0,
            $"Move this code to its project's OrleansInternals folder. If it does not concern Orleans, add it to {nameof(OtherReflection)}:"
            + $"\n{string.Join('\n', uses)}");
    }

    [Fact]
    public void Only_these_classes_configure_the_connection_pipeline() => Assert.Equal(
        [
            "MultiDc.Client/Routing/Links/ClientConnections.cs", "MultiDc.Client/Routing/Links/SiloListeners.cs",
            "MultiDc.OrleansProviders/Ports/ApplicationConnections.cs", "MultiDc.Server/Hosting/SiloConnections.cs",
        ],
        SourceLines().Where(static line => Pipeline().IsMatch(line.Text)).Select(static line => line.File).Distinct().Order());

    [Theory]
    [InlineData("""[UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_RingRange")]""", true)]
    [InlineData("type.GetFields(BindingFlags.NonPublic)", true)]
    [InlineData("orleans.GetType(name)", true)]
    [InlineData("""pool.GetType().GetProperty("MaxPoolSize")""", true)]
    [InlineData("type.GetMethod(methodName)", true)]
    [InlineData("""if (table.GetType().Name == "SystemTargetBasedMembershipTable")""", true)]
    [InlineData("""IsListed("Orleans.Streams.IPubSubRendezvousGrain")""", true)]
    [InlineData("""key.StartsWith("hosted-")""", true)]
    [InlineData("OrleansRuntime.Package.Declare(name)", true)]
    [InlineData("typeof(FaultyGrain).GetMethod(nameof(AskAsync), BindingFlags.NonPublic)", false)]
    [InlineData("""json.GetProperty("leader")""", false)]
    [InlineData("""AddFilter("Orleans.Runtime.Silo", LogLevel.Error)""", false)]
    public void Uses_of_internals_are_recognized(string line, bool expected) => Assert.Equal(expected, UsesInternals(line));

    // Log categories look like type names, but they are configuration.
    private static bool UsesInternals(string line) =>
        Reflection().IsMatch(line) || (OrleansName().IsMatch(line) && !line.Contains("LogLevel", StringComparison.Ordinal));

    private static IEnumerable<(string File, string Text)> SourceLines() =>
        from path in Directory.EnumerateFiles(Repository.PathOf("src"), "*.cs", SearchOption.AllDirectories)
        let file = Path.GetRelativePath(Repository.PathOf("src"), path).Replace('\\', '/')
        where !file.Split('/').Any(static folder => folder is "bin" or "obj")
        from line in File.ReadLines(path)
        let text = line.Trim()
        where !text.StartsWith("//", StringComparison.Ordinal)
        select (file, text);

    // The compiler checks a member that is named with nameof.
    [GeneratedRegex(
        """
        UnsafeAccessor | NonPublic(?<!\(nameof\(.*) | GetRuntime(Field|Method|Propert) | \.Declared(Field|Method|Propertie|Member)s
        | \.GetType\((?!\)) | \.Get(Field|Method|Member|NestedType)\((?!\)|nameof)
        | (typeof\([^)]*\)|GetType\(\)|[tT]ype)[?!]?\.GetProperty\((?!nameof)
        | (GetType\(\)|[tT]ype)\??\.(Full)?Name\s(==|!=|is|is\snot)\s"
        | \bNamedPackage\b | \.Declare\(
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Reflection();

    [GeneratedRegex("""["](Orleans\.\w|sys\.|hosted-)""")]
    private static partial Regex OrleansName();

    [GeneratedRegex(@"\b(Silo|Client)ConnectionOptions\b|typeof\(IConnection(Listener)?Factory\)|\.UseTls\(")]
    private static partial Regex Pipeline();
}
