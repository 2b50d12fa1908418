using System.CommandLine;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Commands;

/// <summary>How fresh a read must be, on the command line, and in which session.</summary>
internal static class ReadLevelOption
{
    private const string Forms = "linearizable, follower, bounded:2s (or ms), session, session:TOKEN or local";

    public static Option<ReadLevel?> Create() => new("--level", "-l")
    {
        Description = $"The consistency level of the read: {Forms}. Default: the keyspace's level. With --verbose or --json, the output "
            + "includes the level, the age of the value, the datacenter that served it, and any session token.",
        HelpName = "level",
        CustomParser = static result =>
        {
            if (TryParse(result.Tokens[0].Value, out var level, out var problem))
            {
                return level;
            }

            result.AddError($"--level: {problem}");
            return null;
        },
    };

    public static Option<ReadSession?> CreateSession() => new("--session")
    {
        Description = "Make the write part of a session: 'new', or the token of an existing one. The command prints the session's token. "
            + "'get --level session:TOKEN' then sees the write.",
        HelpName = "token",
        CustomParser = static result =>
        {
            if (result.Tokens[0].Value == "new")
            {
                return new();
            }

            if (SessionToken.TryParse(result.Tokens[0].Value, out var token))
            {
                return new(token);
            }

            result.AddError("--session: this is neither 'new' nor a session's token");
            return null;
        },
    };

    /// <summary>Also takes a bound in the units that only the command line knows, such as <c>bounded:1m</c>.</summary>
    public static bool TryParseDefault(string text, out ReadDefault level) => ReadDefault.TryParse(
        text.Split(':', 2) is ["bounded", var bound] && Duration.Parse(bound, TimeUnit.Seconds.Length) is { } seconds
            ? FormattableString.Invariant($"bounded:{seconds}s") : text,
        out level);

    public static bool TryParse(string text, out ReadLevel level, out string problem)
    {
        (level, problem) = (default, $"'{text}' is not one of {Forms}");
        if (TryParseDefault(text, out var simple))
        {
            level = simple.ReadLevel;
            return true;
        }

        if (text is not "session" && !text.StartsWith("session:", StringComparison.Ordinal))
        {
            return false;
        }

        problem = "the text after 'session:' is not a session token";
        var seen = SessionToken.Empty;
        if (text is not "session" && !SessionToken.TryParse(text["session:".Length..], out seen))
        {
            return false;
        }

        level = ReadLevel.Session(new(seen));
        return true;
    }
}
