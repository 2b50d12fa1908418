using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using MultiDc.Access;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Output;

/// <summary>Users and their rights, for people.</summary>
internal static class AccessText
{
    private static readonly string[] Head = ["USER", "RIGHT", "KEYSPACE", "KEYS"];

    public static void Write(TextWriter output, int? width, RoleReport report)
    {
        TextTable.Write(output, width, Head, [
            .. report.Administrators.Select(static user => new[] { user, "everything", "all", "by the silos' configuration" }),
            .. report.Roles.Select(RowOf)]);
        WriteMode(output, report.Mode);
    }

    public static void Write(TextWriter output, int? width, CallerReport report)
    {
        output.WriteLine(
            report.Problem is { } problem ? $"You are not logged in: {problem}"
            : report.User.Length == 0 ? "You are not logged in."
            : $"You are {Shown.Quoted(report.User)}, for another {Math.Ceiling(report.Remaining.TotalMinutes)} minutes.");
        if (report.IsAdministrator)
        {
            output.WriteLine("You may do everything, by the silos' configuration.");
        }
        else if (!report.Roles.IsEmpty)
        {
            TextTable.Write(output, width, Head, Rows(report.Roles));
        }

        WriteMode(output, report.Mode);
    }

    public static void Write(TextWriter output, int? width, IReadOnlyList<TokenInfo> tokens)
    {
        if (tokens.Count == 0)
        {
            output.WriteLine("There are no tokens. 'multidc access token create USER' creates one.");
            return;
        }

        TextTable.Write(output, width, ["ID", "USER", "CREATED"], [.. tokens.Select(static token => new[]
        {
            token.Id, Shown.Of(Encoding.UTF8.GetBytes(token.User)),
            token.CreatedAt.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture),
        })]);
    }

    private static string[][] Rows(ImmutableArray<AccessRole> roles) => [.. roles.Select(RowOf)];

    private static string[] RowOf(AccessRole role) =>
    [
        role.User == AccessRole.Everybody ? "every user" : role.User,
        AccessJson.NameOf(role.Right),
        role.Keyspace == AccessRole.AllKeyspaces ? "all" : role.Keyspace,
        role.Prefix.Length == 0 ? "all" : $"{Shown.Quoted(role.Prefix)}…",
    ];

    private static void WriteMode(TextWriter output, AccessMode mode)
    {
        if (mode != AccessMode.Enforce)
        {
            output.WriteLine(mode == AccessMode.Off
                ? "The silo does not check permissions (Access:Mode is Off), so anyone can do anything."
                : "The silo only logs what it would refuse (Access:Mode is Report), so anyone can do anything.");
        }
    }
}
