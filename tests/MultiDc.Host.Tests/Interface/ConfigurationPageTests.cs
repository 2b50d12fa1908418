using System.Reflection;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using MultiDc.Client;
using MultiDc.Host.Consul;
using MultiDc.Host.NameServer;
using MultiDc.Host.Setup;
using MultiDc.Host.Silo;
using MultiDc.Host.Web;
using MultiDc.OrleansApplications;
using MultiDc.Routing;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Tests.Interface;

/// <summary>docs/configuration.md lists every setting, with the words of its property. MULTIDC_REWRITE=1 writes the list.</summary>
[Trait("Check", "true")]
public sealed partial class ConfigurationPageTests
{
    private const string Mark = "<!-- The rest is written from the code: MULTIDC_REWRITE=1 tests/run.sh Host -->\n";

    private static readonly (string Heading, string Section, Type Options)[] Tables =
    [
        ("Silos and clients", "MultiDc", typeof(MultiDcTopologyOptions)),
        ("Silos", "MultiDc", typeof(MultiDcOptions)),
        ("Clients", "MultiDc", typeof(MultiDcClientOptions)),
        ("Applications that call `UseMultiDcApplication`", "MultiDc:Orleans", typeof(MultiDcApplicationOptions)),
        ("The silo of `multidc run`", "Silo", typeof(SiloOptions)),
        ("The web port of `multidc run`", "Web", typeof(WebOptions)),
        ("Consul's API of `multidc run`", ConsulApiOptions.Section, typeof(ConsulApiOptions)),
        ("DNS of `multidc run`", DnsOptions.Section, typeof(DnsOptions)),
    ];

    private readonly Dictionary<Assembly, XDocument> comments = [];

    [Fact]
    public void The_page_has_every_setting()
    {
        var file = Repository.PathOf("docs", "reference", "configuration.md");
        var page = File.ReadAllText(file);
        var wanted = new StringBuilder(page[..(page.IndexOf(Mark, StringComparison.Ordinal) + Mark.Length)]);
        foreach (var (heading, section, options) in Tables)
        {
            wanted.Append($"\n## {heading}\n\n| setting | meaning |\n|---|---|\n").AppendJoin("", RowsOf(section, options));
        }

        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            File.WriteAllText(file, page = wanted.ToString());
        }

        Assert.True(page == wanted.ToString(), "docs/reference/configuration.md is out of date. Run MULTIDC_REWRITE=1 tests/run.sh Host");
    }

    [Fact]
    public void The_schema_for_appsettings_has_every_setting_of_an_application()
    {
        var section = SchemaOf(typeof(MultiDcClientOptions));
        section["properties"]!["Application"] = Text("The application's name, which is the prefix of its keys.");
        section["properties"]!["Orleans"] = SchemaOf(typeof(MultiDcApplicationOptions));
        var strings = ObjectOf(new() { ["multidc"] = Text("The system, as in Gateways=dc1=host:30000,dc2=host:30000;Datacenter=dc1") });
        var wanted = SetupFolder.TextOf(ObjectOf(new() { ["ConnectionStrings"] = strings, ["MultiDc"] = section }));
        var file = Repository.PathOf("src", "MultiDc.Orleans", "ConfigurationSchema.json");
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            File.WriteAllText(file, wanted);
        }

        Assert.True(File.ReadAllText(file) == wanted, $"{file} is out of date. Run MULTIDC_REWRITE=1 tests/run.sh Host");

        static JsonObject Text(string description) => new() { ["type"] = "string", ["description"] = description };
    }

    private static JsonObject ObjectOf(JsonObject properties) => new() { ["type"] = "object", ["properties"] = properties };

    private JsonObject SchemaOf(Type declared) => (Nullable.GetUnderlyingType(declared) ?? declared) switch
    {
        var type when IsSection(type) => ObjectOf(new(
            type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
                .Where(static property => !property.Name.StartsWith("Unsafe", StringComparison.Ordinal))
                .Where(static property => property.SetMethod is { IsPublic: true } || IsSection(property.PropertyType)
                    || property.PropertyType.IsGenericType)
                .Where(static property => property.PropertyType is not { IsInterface: true, IsGenericType: false })
                .OrderBy(static property => property.Name, StringComparer.Ordinal)
                .Select(property => KeyValuePair.Create<string, JsonNode?>(property.Name, SchemaOf(property))))),
        { GenericTypeArguments: [var item] } => new() { ["type"] = "array", ["items"] = SchemaOf(item) },
        { IsEnum: true } type => new() { ["enum"] = new JsonArray([.. Enum.GetNames(type).Select(static name => JsonValue.Create(name))]) },
        var type when type == typeof(bool) => new() { ["type"] = "boolean" },
        var type when type == typeof(int) || type == typeof(long) => new() { ["type"] = "integer" },
        _ => new() { ["type"] = "string" },
    };

    private JsonObject SchemaOf(PropertyInfo property)
    {
        var schema = SchemaOf(property.PropertyType);
        if (!IsSection(property.PropertyType))
        {
            schema["description"] = SummaryOf(property);
        }

        return schema;
    }

    // Settings whose names begin with "Unsafe" break rules on purpose, for tests.
    private IEnumerable<string> RowsOf(string section, Type options) => options
        .GetProperties(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly)
        .Where(static property => !property.Name.StartsWith("Unsafe", StringComparison.Ordinal))
        .SelectMany(property => property.PropertyType switch
        {
            var type when IsSection(type) => RowsOf($"{section}:{property.Name}", type),
            { GenericTypeArguments: [var item] } when IsSection(item) =>
                RowsOf($"{section}:{property.Name}:N", item).Prepend(RowOf(section, property)),
            { IsInterface: true, IsGenericType: false } => [],
            _ => property.SetMethod is { IsPublic: true } ? [RowOf(section, property)] : [],
        });

    private static bool IsSection(Type type) => type.IsClass
        && (type.Name.EndsWith("Options", StringComparison.Ordinal) || type.Name.EndsWith("Settings", StringComparison.Ordinal));

    private string RowOf(string section, PropertyInfo property) =>
        $"| `{section}:{property.Name}` | {SummaryOf(property).Replace("|", "\\|", StringComparison.Ordinal)} |\n";

    private string SummaryOf(PropertyInfo property)
    {
        var (type, assembly) = (property.DeclaringType!, property.DeclaringType!.Assembly);
        if (!comments.TryGetValue(assembly, out var known))
        {
            comments[assembly] = known = XDocument.Load(Path.ChangeExtension(assembly.Location, "xml"), LoadOptions.PreserveWhitespace);
        }

        var summary = known.Descendants("member")
            .SingleOrDefault(member => member.Attribute("name")?.Value == $"P:{type.FullName}.{property.Name}")?.Element("summary");
        Assert.True(summary is not null, $"{type.Name}.{property.Name} has no summary");
        return Spaces().Replace(string.Concat(summary.Nodes().Select(TextOf)), " ").Trim();
    }

    private static string TextOf(XNode node) => node switch
    {
        XText text => text.Value,
        XElement { Name.LocalName: "c" } code => $"`{code.Value}`",
        XElement link when link.Attribute("cref") is { } member => $"`{member.Value.Split('(')[0].Split('.')[^1]}`",
        XElement other => $" {string.Concat(other.Nodes().Select(TextOf))} ",
        _ => "",
    };

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
