using System.Text;
using System.Text.RegularExpressions;

namespace MultiDc.Upgrade.Tests.Manual;

/// <summary>A complete program of a page, with the SDK and the packages of the project that the page creates for it.</summary>
internal sealed record ManualProgram(string Code, string Sdk, string[] Packages);

/// <summary>The C# blocks of a page. A block is either a complete program or a snippet.</summary>
/// <param name="Name">The page's path in the repository.</param>
/// <param name="Text">Its Markdown.</param>
internal sealed partial record ManualPage(string Name, string Text)
{
    public ManualProgram[] Programs => [.. Blocks.Where(IsProgram).Select(ProgramOf)];

    public string[] Snippets => [.. Blocks.Where(static block => !IsProgram(block))];

    /// <summary>The namespace of the page's snippets, such as <c>Pages.develop_keys</c>.</summary>
    public string Namespace => "Pages." + Name.Replace("docs/", "").Replace(".md", "").Replace('/', '_').Replace('-', '_');

    private string[] Blocks => Markdown.Blocks(Text, "csharp");

    /// <summary>
    /// A source file with all snippets. Types stand in the page's namespace, and everything else in its class <c>Page</c>. The compiler
    /// reports errors at the lines of the page.
    /// </summary>
    public string WrapSnippets()
    {
        var source = new StringBuilder($"namespace {Namespace};\n");
        foreach (var (number, snippet) in Snippets.Index())
        {
            var code = $"#line {TextBefore(snippet).Count('\n') + 1} \"{Name}\"\n{snippet}#line default\n";
            if (TypeDeclaration().IsMatch(snippet))
            {
                source.Append(code);
            }
            else if (snippet.StartsWith("public ", StringComparison.Ordinal))
            {
                source.Append($"abstract partial class Page {{\n{code}}}\n");
            }
            else
            {
                // A snippet may return a value, or end with the head of a loop.
                source.Append($"abstract partial class Page {{ async Task<object?> Snippet{number}() {{\n{code}{{ }} return null; }} }}\n");
            }
        }

        return source.ToString();
    }

    private static bool IsProgram(string block) => block.Contains("Run();", StringComparison.Ordinal);

    private ManualProgram ProgramOf(string code)
    {
        if (Name == "README.md")
        {
            // The README leaves the commands to the production tutorial.
            return new(code, "Microsoft.NET.Sdk.Web", ["MultiDc.Orleans"]);
        }

        var before = TextBefore(code);
        var commands = before[before.LastIndexOf("dotnet new ", StringComparison.Ordinal)..];
        var isWeb = commands.StartsWith("dotnet new web", StringComparison.Ordinal);
        string[] packages = [.. AddedPackage().Matches(commands).Select(static command => command.Groups[1].Value)];
        return new(code, isWeb ? "Microsoft.NET.Sdk.Web" : "Microsoft.NET.Sdk", packages);
    }

    private string TextBefore(string block) => Text[..Text.IndexOf(block, StringComparison.Ordinal)];

    [GeneratedRegex(@"^(public|internal) (\w+ )*(class|interface|record|enum|struct) ", RegexOptions.Multiline)]
    private static partial Regex TypeDeclaration();

    [GeneratedRegex(@"dotnet add package (\S+)")]
    private static partial Regex AddedPackage();
}
