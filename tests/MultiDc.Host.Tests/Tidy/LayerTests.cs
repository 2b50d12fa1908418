using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace MultiDc.Host.Tests.Tidy;

/// <summary>What may use what: the folders of the server, and the projects.</summary>
[Trait("Check", "true")]
public sealed partial class LayerTests
{
    private const int MostServices = 10;

    /// <summary>A folder of MultiDc.Server uses only itself and the folders before it.</summary>
    private static readonly string[] Layers =
        [
            "OrleansInternals", "Basics", "StateMachine", "Pump", "Transactions", "Splits", "Ring", "Replicas", "Registers", "Access",
            "Serving", "Control", "Diagnostics", "Leaders", "Hosting",
        ];

    /// <summary>Files whose namespace is not that of their folder, because it was released.</summary>
    private static readonly Dictionary<string, string> ReleasedNamespaces = new()
    {
        ["Basics/AccessOptions.cs"] = "MultiDc.Server.Hosting",
        ["Basics/MultiDcOptions.cs"] = "MultiDc.Server.Hosting",
        ["Replicas/Placement/IReplicaHomeService.cs"] = "MultiDc.Server.Placement",
    };

    [Fact]
    public void A_folder_of_the_server_uses_only_the_layers_above_it()
    {
        var files = ServerFiles();
        var homes = files
            .SelectMany(static file => Declaration().Matches(file.Value).Select(type => (Type: type.Groups[1].Value, file.Key)))
            .DistinctBy(static home => home.Type).ToDictionary(static home => home.Type, static home => home.Key);
        Assert.Contains("ReplicaGrain", homes.Keys);
        Assert.Empty(
            from file in files
            from name in TypeName().Matches(CommentOrText().Replace(file.Value, "")).Select(static name => name.Value).Distinct()
            let home = homes.GetValueOrDefault(name) ?? homes.GetValueOrDefault(name + "Attribute")
            where home is not null && LayerOf(home) > LayerOf(file.Key)
            select $"{file.Key} uses {name} of {home}");

        // This finds extension methods and qualified names too. The options' namespace is no sign of a layer.
        Assert.Empty(
            from file in files
            from folder in Namespace().Matches(file.Value).Select(static name => name.Groups[1].Value).Distinct()
            where folder != "Hosting" && Array.IndexOf(Layers, folder) > LayerOf(file.Key)
            select $"{file.Key} uses the namespace {folder}");
    }

    [Fact]
    public void Folder_and_namespace_of_the_server_are_the_same() => Assert.Empty(
        from file in ServerFiles()
        let name = ReleasedNamespaces.GetValueOrDefault(file.Key)
            ?? $"MultiDc.Server.{file.Key[..file.Key.LastIndexOf('/')].Replace('/', '.')}"
        where !file.Value.Contains($"namespace {name};", StringComparison.Ordinal)
        select $"{file.Key} is not in {name}");

    /// <summary>Change Projects.txt only on purpose. Packages for applications stand on the public client.</summary>
    [Fact]
    public void Projects_use_each_other_and_their_internals_only_as_listed()
    {
        var projects = ProjectFiles().ToDictionary(static file => Short(Path.GetFileNameWithoutExtension(file)), XDocument.Load);
        var found = projects.OrderBy(static project => project.Key, StringComparer.Ordinal).Select(project =>
            $"{project.Key} uses [{List(project.Value, "ProjectReference")}], "
            + $"shows internals to [{List(project.Value, "InternalsVisibleTo")}]");
        Assert.Equal(File.ReadAllLines(Repository.PathOf("tests", "MultiDc.Host.Tests", "Tidy", "Projects.txt")), found);

        string List(XDocument project, string item) => string.Join(' ', project.Descendants(item)
            .Select(static one => one.Attribute("Include")!.Value.Split('\\', '/')[^1])
            .Select(static name => Short(name.Replace(".csproj", "", StringComparison.Ordinal)))
            .Where(projects.ContainsKey).Order(StringComparer.Ordinal));

        static string Short(string name) => name == "multidc" ? "Host" : name.Replace("MultiDc.", "", StringComparison.Ordinal);
    }

    /// <summary>Values and functions are no services, and records hold data.</summary>
    [Fact]
    public void No_constructor_takes_more_than_ten_services()
    {
        var product = ProjectFiles().Select(Path.GetFileNameWithoutExtension).Append("multidc")
            .Select(static name => Path.Combine(AppContext.BaseDirectory, $"{name}.dll"))
            .Where(File.Exists).Select(Assembly.LoadFrom).ToArray();
        Assert.Contains(typeof(MultiDc.Server.Hosting.MultiDcOptions).Assembly, product);
        Assert.Empty(
            from type in product.SelectMany(static assembly => assembly.GetTypes())
            where type.IsClass && type.GetMethod("<Clone>$") is null && !type.Name.StartsWith('<')
            from constructor in type.GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            let services = constructor.GetParameters().Count(static one => IsService(one.ParameterType))
            where services > MostServices
            select $"{type} takes {services}");

        static bool IsService(Type type) => !type.IsValueType && type != typeof(string) && !type.IsAssignableTo(typeof(Delegate));
    }

    private static IEnumerable<string> ProjectFiles() =>
        from parent in new[] { "src", "src/samples", "infra" }
        from folder in Directory.GetDirectories(Repository.PathOf(parent))
        from file in Directory.GetFiles(folder, "*.csproj")
        select file;

    private static int LayerOf(string file) => Array.IndexOf(Layers, file.Split('/')[0]) is >= 0 and var layer
        ? layer
        : throw new InvalidOperationException($"{file} is in no layer");

    private static Dictionary<string, string> ServerFiles()
    {
        var root = Repository.PathOf("src", "MultiDc.Server");
        return Directory.EnumerateFiles(root, "*.cs", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(root, file).Replace('\\', '/'))
            .Where(static file => file.Split('/')[0] is not ("bin" or "obj"))
            .ToDictionary(static file => file, file => File.ReadAllText(Path.Combine(root, file)));
    }

    [GeneratedRegex(
        @"^(?:public|internal) (?:\w+ )*?(?:class|record struct|record|struct|interface|enum|delegate \S+) (\w+)", RegexOptions.Multiline)]
    private static partial Regex Declaration();

    [GeneratedRegex("""//.*|^(using|namespace) [\w.]+;|(?<!\$)"([^"\\\n]|\\.)*["]""", RegexOptions.Multiline)]
    private static partial Regex CommentOrText();

    // A name after one dot is a member's.
    [GeneratedRegex(@"(?<!\w)(?<!(?<!\.)\.)[A-Z]\w+")]
    private static partial Regex TypeName();

    [GeneratedRegex(@"\bServer\.(\w+)")]
    private static partial Regex Namespace();
}
