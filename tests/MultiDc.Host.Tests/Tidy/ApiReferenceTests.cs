using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace MultiDc.Host.Tests.Tidy;

/// <summary>What IntelliSense and the API site show. The tests read source files, so they cover every package.</summary>
[Trait("Check", "true")]
public sealed partial class ApiReferenceTests
{
    private static readonly Declaration[] Declarations = [.. PackageFiles().SelectMany(ReadDeclarations)];

    [Fact]
    public void Grain_interfaces_and_wire_messages_are_hidden_unless_applications_need_them()
    {
        var listed = File.ReadAllLines(Repository.PathOf("tests", "MultiDc.Host.Tests", "Tidy", "VisibleWireTypes.txt"));
        var visible = Declarations.Where(IsWireType).Where(static type => !type.IsHidden).Select(static type => type.Name).ToArray();
        AssertNone(
        [
            .. visible.Except(listed).Select(static name =>
                $"{name} is visible. Make it internal, or add [EditorBrowsable(EditorBrowsableState.Never)]. "
                + "If applications need it, list it in VisibleWireTypes.txt."),
            .. listed.Except(visible).Select(static name => $"{name} is in VisibleWireTypes.txt, but it is hidden or no longer exists."),
        ]);
    }

    [Fact]
    public void Every_registration_method_has_prerequisites_defaults_and_an_example()
    {
        var methods = Declarations.Where(static one => Registration().IsMatch(one.Signature)).ToArray();
        Assert.Contains(methods, static method => method.Name == "UseMultiDc");
        AssertNone(
            from method in methods
            where !IsDocumented(method) && !methods.Any(overload => InheritsFrom(method, overload) && IsDocumented(overload))
            select $"{method.Place}: {method.Name} needs <remarks> with a <para> that begins with 'Prerequisites:' and one with "
                + "'Defaults:', and an <example> whose <code> calls it. An overload can use <inheritdoc cref> instead.");
    }

    [Fact]
    public void Every_example_is_compiled_word_for_word()
    {
        var compiled = Directory.GetFiles(Repository.PathOf("tests", "MultiDc.Examples"), "*.cs")
            .SelectMany(static file => Region().Matches(File.ReadAllText(file)))
            .Select(static region => Unindent(region.Groups[1].Value)).ToArray();
        var shown = Declarations.SelectMany(static one => one.Examples.Select(code => (one.Place, Code: code))).ToArray();
        Assert.NotEmpty(shown);
        AssertNone(
        [
            .. shown.Where(example => !compiled.Contains(example.Code))
                .Select(static example => $"{example.Place}: no #region in tests/MultiDc.Examples has this code:\n{example.Code}"),
            .. compiled.Except(shown.Select(static example => example.Code))
                .Select(static code => $"No <example> shows this #region of tests/MultiDc.Examples:\n{code}"),
        ]);
    }

    // Exceptions are serializable too, but they exist so that applications can catch them.
    private static bool IsWireType(Declaration type)
    {
        if (type.Name.EndsWith("Exception", StringComparison.Ordinal))
        {
            return false;
        }

        return type.Attributes.Contains("GenerateSerializer", StringComparison.Ordinal) || WireBase().IsMatch(type.Signature);
    }

    private static bool IsDocumented(Declaration method)
    {
        var paragraphs = method.Comment.Elements("remarks").Elements("para").Select(static one => one.Value.Trim()).ToArray();
        return paragraphs.Any(static text => text.StartsWith("Prerequisites:", StringComparison.Ordinal))
            && paragraphs.Any(static text => text.StartsWith("Defaults:", StringComparison.Ordinal))
            && method.Examples.Any(code => Regex.IsMatch(code, $@"\.{method.Name}[<(]"));
    }

    private static bool InheritsFrom(Declaration method, Declaration overload)
    {
        var reference = (string?)method.Comment.Element("inheritdoc")?.Attribute("cref") ?? "";
        var extended = Registration().Match(overload.Signature).Groups["extended"].Value;
        return method.File == overload.File && method.Name == overload.Name
            && reference.StartsWith($"{overload.Name}({extended}", StringComparison.Ordinal);
    }

    private static void AssertNone(IEnumerable<string> problems)
    {
        var text = string.Join('\n', problems);
        Assert.True(text.Length == 0, text);
    }

    private static IEnumerable<string> PackageFiles() =>
        from folder in Directory.GetDirectories(Repository.PathOf("src"), "MultiDc.*")
        from file in Directory.EnumerateFiles(folder, "*.cs", SearchOption.AllDirectories)
        where Path.GetRelativePath(folder, file).Split('\\', '/')[0] is not ("bin" or "obj")
        select file;

    private static IEnumerable<Declaration> ReadDeclarations(string file)
    {
        var text = File.ReadAllText(file);
        var isInPublicType = false;
        foreach (Match match in DeclarationText().Matches(text))
        {
            var isPublic = match.Groups["access"].Value == "public";
            if (match.Groups["indent"].Length == 0)
            {
                isInPublicType = isPublic;
            }

            if (isPublic && isInPublicType)
            {
                var signature = match.Groups["signature"].Value;
                var comment = string.Concat(match.Groups["comment"].Captures.Select(static line => line.Value));
                yield return new(
                    Path.GetRelativePath(Repository.Root, file), text.AsSpan(0, match.Groups["access"].Index).Count('\n') + 1,
                    DeclaredName().Match(signature).Groups["name"].Value, signature, match.Groups["attributes"].Value,
                    XElement.Parse($"<comment>{comment}</comment>", LoadOptions.PreserveWhitespace));
            }
        }
    }

    private static string Unindent(string code)
    {
        var lines = code.TrimEnd().Split('\n').Select(static line => line.TrimEnd()).SkipWhile(static line => line.Length == 0).ToArray();
        var indent = lines.Where(static line => line.Length > 0).Min(static line => line.Length - line.TrimStart().Length);
        return string.Join('\n', lines.Select(line => line.Length == 0 ? line : line[indent..]));
    }

    // A declaration with its XML comment and its attributes, up to its body.
    [GeneratedRegex(
        """
        ^(?:[ ]*///(?<comment>.*\n))*
        (?<attributes>(?:[ ]*\[[^;{]*?\]\n)*)
        (?<indent>[ ]*)(?<access>public|internal|file)[ ](?<signature>[^;{]*)
        """,
        RegexOptions.Multiline | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex DeclarationText();

    [GeneratedRegex(@"\b(?:record struct|record|class|struct|interface|enum) (?<name>\w+)|(?<name>\w+)(?:<[\w, ]+>)?\(")]
    private static partial Regex DeclaredName();

    // Raft and Paxos have their own codecs, so their messages have no [GenerateSerializer].
    [GeneratedRegex(
        @"^(?:partial )?interface [^:]+:.*\bI(?:\w*Grain\w*|Addressable|SystemTarget)\b"
        + @"|\brecord\b(?:.*:)?\s+(?:RaftMessage|AcceptorRequest|AcceptorReply)\b",
        RegexOptions.Singleline)]
    private static partial Regex WireBase();

    // A method that returns bool only asks a question.
    [GeneratedRegex(
        @"^static (?!bool )[^(]+\(\s*this (?<extended>\w*(?:Builder|Configurator)|IServiceCollection|IHost|WebApplication)\b")]
    private static partial Regex Registration();

    [GeneratedRegex("#region[^\n]*\n(.*?)[ ]*#endregion", RegexOptions.Singleline)]
    private static partial Regex Region();

    private sealed record Declaration(string File, int Line, string Name, string Signature, string Attributes, XElement Comment)
    {
        public string Place => $"{File}:{Line}";

        public bool IsHidden => Attributes.Contains("EditorBrowsableState.Never", StringComparison.Ordinal);

        public IEnumerable<string> Examples => Comment.Elements("example").Elements("code").Select(static code => Unindent(code.Value));
    }
}
