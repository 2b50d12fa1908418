using MultiDc.Access;
using MultiDc.Grains;

namespace MultiDc.Host.Doctor;

/// <summary>The tokens of all users, and their roles.</summary>
internal sealed record TokenFacts(IReadOnlyList<TokenInfo> Tokens, IReadOnlyList<string> Administrators, IReadOnlyList<AccessRole> Roles);

/// <summary>Finds tokens that have outlived their users' permissions.</summary>
internal static class TokenChecks
{
    public static IEnumerable<Finding> Of(SystemFacts facts)
    {
        if (facts.Tokens is not { } known)
        {
            return [];
        }

        // Such a token may be meant for the roles that every user has.
        var severity = known.Roles.Any(static role => role.User == AccessRole.Everybody) ? Severity.Note : Severity.Warning;
        var users = known.Roles.Select(static role => role.User).Concat(known.Administrators).ToHashSet(StringComparer.Ordinal);
        return known.Tokens.Where(token => !users.Contains(token.User)).Select(token => new Finding(
            severity, Check.Access,
            $"Token {token.Id} belongs to user '{token.User}', who has no role. It would gain any permission granted to that name later",
            facts.Command($"access token revoke {token.Id}")));
    }
}
